/*
 * What the files of this folder share. One thread owns all files.
 */
#ifndef SERVER_LOGBOOK_LOGBOOK_IMPL_H
#define SERVER_LOGBOOK_LOGBOOK_IMPL_H

#include <pthread.h>

#include "node/flow/job.h"
#include "server/logbook/files.h"
#include "server/logbook/logbook.h"
#include "server/logbook/repeats.h"

/* Lines that were not kept, and have no gap record yet. */
struct logbook_loss {
	const char *reason; /* NULL: none */
	uint64_t since_ms;
	uint64_t until_ms;
};

struct logbook {
	struct job job;
	struct io_pool *thread;
	unsigned erasures; /* under way; the main loop's, as is the next */
	unsigned pages;

	pthread_mutex_t lock;
	struct buf waiting; /* u64 time, u8 is the last repeat, bytes line */
	size_t access_bytes;
	struct buf changed; /* users, while lines wait: u64 id, bytes name */
	struct buf members; /* that have changed: u32 node */
	struct logbook_loss overflow;
	struct logbook_repeats repeats;

	/* The thread's */
	struct clock clock;
	struct logbook_files *files;
	struct logbook_repeats strangers; /* names without an account */
	struct buf unread; /* `members` whose rows were not read yet */
	struct logbook_loss loss;
	uint64_t retry_ms; /* monotonic; no write is tried before */
	bool is_dropped;   /* the history is off, and has no files */
};

extern const struct job_type logbook_job;

/* On the thread: writes what waits, and deletes what is too old or too much. */
enum err logbook_flush(struct logbook *logbook);

#endif

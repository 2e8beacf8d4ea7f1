/*
 * Read indexes that the commands of one session loop share.
 *
 * A command must see what was acknowledged before it began, so any read index
 * that was requested after that will do. An APPEND takes a mark at its command
 * line. By the time its message has arrived, another command has often
 * requested a read index, and it needs no round trip of its own.
 */
#ifndef SERVER_SHARED_READS_H
#define SERVER_SHARED_READS_H

#include <stdint.h>

#include "base/clock.h"
#include "base/task.h"
#include "raft/replica/requests/reader.h"

/*
 * An older read index is not shared, so that a client which sends slowly cannot
 * use rights that it lost meanwhile.
 */
#define SHARED_READ_AGE_MS 20

/* Requests a read index, like replica_read_index. */
typedef void shared_reads_request(void *arg, struct read_index *read,
				  read_index_done *done);

struct shared_round;

struct shared_reads {
	/* set once; the rest is zeroed */
	struct executor *home;
	struct clock *clock;
	shared_reads_request *request;
	void *arg;

	uint64_t requested;          /* the number of the newest round */
	struct shared_round *newest; /* that round, until it ends */
	uint64_t succeeded;          /* the highest number without an error */
	uint64_t succeeded_began_ms;
};

/* One command's wait. The caller's storage until its task has run. */
struct shared_read {
	struct task task;
	enum err err; /* as in struct read_index */
};

/* Stands for this moment. */
uint64_t shared_reads_mark(const struct shared_reads *reads);

/*
 * Runs `run` on `home`, never within this call, when a read index that was
 * requested after `mark` has ended.
 */
void shared_reads_await(struct shared_reads *reads, uint64_t mark,
			struct shared_read *wait, task_run *run);

#endif

/*
 * The worker processes of this node. Each serves one thread at a time.
 */
#ifndef IO_SANDBOX_WORKERS_H
#define IO_SANDBOX_WORKERS_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/list.h"

#define WORKER_WATCH_MS 20 /* the longest wait of a call on its socket */

struct worker {
	struct list link;
	pid_t pid;
	int nice; /* as inherited from the thread that started it */
	bool is_demoted;
	int socket;
	int errors; /* its standard error */
	uint64_t born_ms;
	uint64_t used_ms;
	struct buf heard;
	struct buf answer;
};

/* False: sandbox_start was not called. */
bool workers_exist(void);

/* An idle one that was started with this thread's priority; or NULL. */
struct worker *worker_take(bool is_demoted);

/*
 * A new process, which dies with this thread. Its environment has the variable
 * `name` (serve.h), unless that is NULL. Returns NULL and sets errno on
 * failure.
 */
struct worker *worker_start(const char *name, const char *value);

/* It is idle again. */
void worker_put(struct worker *worker);

/*
 * Kills and frees it, and returns its wait status. Appends what it wrote to
 * standard error to `words`, unless that is NULL.
 */
int worker_end(struct worker *worker, struct buf *words);

/* Its CPU time. */
uint64_t worker_cpu_ns(const struct worker *worker);

/* Lowers its priority, for good. */
void worker_demote(struct worker *worker);

#endif

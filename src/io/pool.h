/*
 * Worker threads that share one queue: SEARCH, body reads, hashes, passwords.
 *
 * A pool refuses no task. A task is part of its request and waits at most once.
 * Requests can outlive their connections, so logins stop if the queue is long.
 *
 * The executor, which keeps no order, is for the node's own work. What clients
 * cause waits apart: logins take turns with the node's work, and both go ahead
 * of bulk work, which is shared evenly between users. With two threads or more,
 * neither side takes the last thread from the other: bulk work cannot stall the
 * node, and a flood of logins cannot stall bulk work.
 */
#ifndef IO_POOL_H
#define IO_POOL_H

#include <stdint.h>

#include "base/err.h"
#include "base/task.h"

/* Threads of one pool: beyond this they only wait for the disk. */
#define IO_POOL_THREADS_MAX 64
#define IO_POOL_RELIEF_THREADS 2

/* Tasks that have stepped aside: in all, and of one user while half are free.
 */
#define IO_POOL_ASIDE_MAX 8
#define IO_POOL_USER_ASIDE_MAX 2
#define IO_POOL_LONG_PASS_BYTES (1u << 20)

struct io_pool;

/*
 *   name     the threads are called "name-0", "name-1" ...
 *   threads  1 .. IO_POOL_THREADS_MAX
 */
struct io_pool *io_pool_new(const char *name, unsigned threads);

/* Runs what is queued and what that posts here, then ends the threads. */
void io_pool_free(struct io_pool **poolp);

/* Valid as long as the pool. */
struct executor *io_pool_executor(struct io_pool *pool);

/*
 * A password check. Clients take turns, and none gets all threads; 0 stands for
 * all that are not told apart. From any thread; never refused.
 */
void io_pool_post_login(struct io_pool *pool, uint64_t client,
			struct task *task, task_run *run);

/*
 * One step of a user's command, a few milliseconds long: a running task is not
 * interrupted. From any thread; never refused.
 */
void io_pool_post_bulk(struct io_pool *pool, uint64_t user, struct task *task,
		       task_run *run);

/*
 * For a long task, or one that waits for another process: a spare thread takes
 * its place until it ends. While a user has IO_POOL_USER_ASIDE_MAX such tasks,
 * no other of theirs begins. Does nothing at a limit, or outside a pool of
 * several threads.
 *
 * False: such tasks have all threads that bulk work may use, so it should give
 * up.
 */
bool io_pool_step_aside(void);

/* Steps aside if one pass over so many bytes makes the task a long one. */
static inline void io_pool_step_aside_for(size_t bytes)
{
	if (bytes >= IO_POOL_LONG_PASS_BYTES)
		(void)io_pool_step_aside();
}

/* Has another task of the running task's user stepped aside? */
bool io_pool_user_is_busy(void);

/*
 * While `on`, IO_POOL_RELIEF_THREADS more threads run logins and bulk work, and
 * nothing else: the node's own work may have all others waiting for a sick
 * disk. Only from the thread that frees the pool.
 */
void io_pool_relieve(struct io_pool *pool, bool on);

/* Tasks that wait. From any thread. */
unsigned io_pool_waiting(struct io_pool *pool);

#endif

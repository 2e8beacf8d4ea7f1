/*
 * Small helpers on top of the system's calls, for this folder only.
 */
#ifndef IO_SYS_H
#define IO_SYS_H

#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>

#include "base/err.h"
#include "base/task.h"

/* ERR_FULL, ERR_NOTFOUND, ERR_EXISTS, ERR_DENIED, ERR_INUSE or ERR_IO. */
enum err sys_err(int errnum);

/* Static text; never NULL. */
const char *sys_text(int errnum);

typedef void *sys_thread_main(void *arg);

/*
 * Starts a thread that gets no signals: they belong to the main loop, and
 * a system call of a worker must not end with EINTR. `name` is cut at 15
 * octets. Panics if the system has no thread to give.
 */
void sys_thread_start(pthread_t *thread, const char *name,
		      sys_thread_main *main, void *arg);

/* Likewise, but nothing waits for its end. False: there is no thread. */
bool sys_thread_detach(const char *name, sys_thread_main *main, void *arg);

/* Waits for its end. */
void sys_thread_join(pthread_t thread);

/* Stands in for the executor of a thread that blocks. It runs no task. */
struct sys_waiter {
	struct executor executor;
	sem_t posted;
};

void sys_waiter_init(struct sys_waiter *waiter);

/* Blocks until `count` tasks were posted, and ends the waiter. */
void sys_waiter_finish(struct sys_waiter *waiter, size_t count);

#define SYS_THREAD_NAME_SIZE 16 /* with the 0: the kernel's TASK_COMM_LEN */

/*
 * Lets this thread handle the overflow of its stack, as those of
 * sys_thread_start can. Returns the memory; NULL: a sanitizer has done it.
 */
void *sys_signal_stack_begin(void);

#endif

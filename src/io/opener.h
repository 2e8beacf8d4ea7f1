/*
 * A child process that keeps what its parent is about to give up, such as root,
 * and opens descriptors for it. It ends when the parent does.
 */
#ifndef IO_OPENER_H
#define IO_OPENER_H

#include <pthread.h>
#include <stdbool.h>

#include "base/slice.h"

struct io_opener {
	pthread_mutex_t lock; /* one request at a time */
	int socket;           /* -1: there is no child */
};

#define IO_OPENER_INIT                        \
	{                                     \
		PTHREAD_MUTEX_INITIALIZER, -1 \
	}

/*
 * Runs in the child. The request is outside input, and is followed by a 0 byte.
 * Returns a descriptor, or -1 with errno.
 */
typedef int io_opener_fn(void *arg, struct slice request);

/*
 * Once, before any thread. The child has `name` in ps, and its own copy of
 * `arg`. False: see errno.
 */
bool io_opener_start(struct io_opener *opener, const char *name,
		     io_opener_fn *open_for, void *arg);

/*
 * A descriptor, or -1 with errno, which is ECHILD without a child. The request
 * is not empty. Blocks.
 */
int io_opener_ask(struct io_opener *opener, struct slice request);

#endif

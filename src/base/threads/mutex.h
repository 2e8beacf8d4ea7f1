/*
 * A mutex whose calls cannot fail.
 *
 * Threads normally exchange tasks instead (task.h). Outside io/, test/tidy
 * therefore wants a reason at each mutex_init.
 */
#ifndef BASE_MUTEX_H
#define BASE_MUTEX_H

#include <pthread.h>

#include "base/panic.h"

static inline void mutex_init(pthread_mutex_t *mutex)
{
	MUST(pthread_mutex_init(mutex, NULL) == 0);
}

static inline void mutex_fini(pthread_mutex_t *mutex)
{
	MUST(pthread_mutex_destroy(mutex) == 0);
}

static inline void mutex_lock(pthread_mutex_t *mutex)
{
	MUST(pthread_mutex_lock(mutex) == 0);
}

static inline void mutex_unlock(pthread_mutex_t *mutex)
{
	MUST(pthread_mutex_unlock(mutex) == 0);
}

#endif

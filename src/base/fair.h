/*
 * A queue of tasks that serves its owners in turn: an owner with a thousand
 * waiting tasks delays the task of another owner by one.
 *
 * Tasks of one owner keep their order. The caller does any locking.
 */
#ifndef BASE_FAIR_H
#define BASE_FAIR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/task.h"
#include "base/tree.h"

/* An empty queue holds no memory, so there is no fini. */
struct fair_queue {
	struct tree owners; /* those with waiting tasks, by id */
	struct list turns;  /* the same, the next one first */
};

/* Makes an empty queue. */
void fair_queue_init(struct fair_queue *queue);

/* The queue holds `task` until it is taken. */
void fair_queue_add(struct fair_queue *queue, uint64_t owner,
		    struct task *task);

/* Takes out a task that waits for `owner`. */
void fair_queue_remove(struct fair_queue *queue, uint64_t owner,
		       struct task *task);

/* The oldest task of the owner whose turn it is; NULL if the queue is empty. */
struct task *fair_queue_take(struct fair_queue *queue);

/*
 * Gives the turn to the first owner that is not held. False: there is none.
 */
bool fair_queue_skip(struct fair_queue *queue,
		     bool (*is_held)(const void *arg, uint64_t owner),
		     const void *arg, uint64_t *owner_r);

static inline bool fair_queue_empty(const struct fair_queue *queue)
{
	return list_empty(&queue->turns);
}

#endif

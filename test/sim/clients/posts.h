/*
 * Tasks on their way to another thread. Who posts one in the middle of an event
 * that takes time does it at that moment, and nobody sees it before.
 */
#ifndef TEST_SIM_POSTS_H
#define TEST_SIM_POSTS_H

#include <stdint.h>

#include "base/task.h"

struct posts {
	struct list list; /* by time */
};

void posts_init(struct posts *posts);

/* It is there from now on. */
void posts_add(struct posts *posts, struct task *task);

/* When the first one is there; UINT64_MAX: there is none. */
uint64_t posts_next_us(const struct posts *posts);

/* Appends those that are there at `now_us` to a list of tasks. */
void posts_take(struct posts *posts, uint64_t now_us, struct list *tasks);

#endif

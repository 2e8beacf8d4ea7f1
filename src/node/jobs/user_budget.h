/*
 * A node-wide amount that users share. A user gets more only while at least as
 * much as it then holds stays free, so a few users cannot take it all.
 *
 * Any thread may call. Calls that overlap may exceed the bounds by what they
 * take. Users whose ids collide count as one.
 */
#ifndef NODE_JOBS_USER_BUDGET_H
#define NODE_JOBS_USER_BUDGET_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"

#define USER_BUDGET_SLOTS 251 /* a prime, as ids come in strides */

/* Zeroed: nothing is taken. */
struct user_budget {
	atomic_size_t taken;
	atomic_size_t by_user[USER_BUDGET_SLOTS];
};

/* `max` is the whole amount. False: nothing was taken. */
must_use bool user_budget_take(struct user_budget *budget, size_t max,
			       uint64_t user, size_t amount);

void user_budget_give_back(struct user_budget *budget, uint64_t user,
			   size_t amount);

#endif

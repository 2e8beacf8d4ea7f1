/*
 * An amount that users share (user_budget.h).
 */
#include "node/jobs/user_budget.h"

bool user_budget_take(struct user_budget *budget, size_t max, uint64_t user,
		      size_t amount)
{
	atomic_size_t *own = &budget->by_user[user % USER_BUDGET_SLOTS];

	if (atomic_load(&budget->taken) + atomic_load(own) + 2 * amount > max)
		return false;
	atomic_fetch_add(own, amount);
	atomic_fetch_add(&budget->taken, amount);
	return true;
}

void user_budget_give_back(struct user_budget *budget, uint64_t user,
			   size_t amount)
{
	atomic_fetch_sub(&budget->by_user[user % USER_BUDGET_SLOTS], amount);
	atomic_fetch_sub(&budget->taken, amount);
}

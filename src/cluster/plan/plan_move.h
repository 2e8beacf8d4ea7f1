/*
 * Carries out the move that the directory records for a group. The moves are
 * chosen by balance/balance.h. Pure.
 */
#ifndef CLUSTER_PLAN_MOVE_H
#define CLUSTER_PLAN_MOVE_H

#include "cluster/plan/plan_rules.h"

/* The replica that is to move; NULL: there is no move, or it has ended. */
const struct plan_replica *plan_move_source(const struct plan_cluster *cluster,
					    const struct plan_group *group);

/*
 * False if the move has ended, or if a failure or an operator has overtaken it.
 * The ordinary rules then remove whatever is surplus.
 */
bool plan_move_is_valid(const struct plan_cluster *cluster,
			const struct plan_group *group);

/* The target has been promoted. Finishing is then safer than cancelling. */
static inline bool plan_move_is_decided(const struct plan_group *group)
{
	const struct plan_replica *target =
		plan_recorded_at(group, group->move_to);

	return target && plan_is_recorded_voter(target);
}

/*
 * Passes the vote from the source to the target in one order, and records the
 * demotion afterwards. True if it has set a step. It must come before
 * plan_settle_more, which would promote either replica by itself.
 */
bool plan_move_swap(struct plan_work *work);

/* True if the group has a valid move. Its next step, or its wait, is set. */
bool plan_move_step(struct plan_work *work);

/*
 * Whether one of `voters` may move from a zone that has `in_source` of them to
 * another that has `in_target`. Every zone that could fail before still can.
 */
static inline bool plan_move_keeps_zones(unsigned voters, unsigned in_source,
					 unsigned in_target)
{
	return in_target < in_source && 2 * (in_target + 1) < voters;
}

#endif

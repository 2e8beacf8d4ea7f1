/*
 * The state of one `murderctl rebalance`, which its three tables of steps
 * share.
 */
#ifndef SERVER_ADMIN_REBALANCING_H
#define SERVER_ADMIN_REBALANCING_H

#include "cluster/directory/members/directory_move.h"
#include "cluster/plan/balance/balance.h"
#include "cluster/plan/balance/rebalance.h"
#include "node/core/usage_read.h"
#include "server/admin/admin_call.h"
#include "server/placement/placement.h"

/* Homes that move at a time; the other half is left to `user move`. */
#define REBALANCE_PARALLEL (DIRECTORY_MOVES_MAX / 2)

struct rebalancing {
	bool is_dry;
	struct rebalance plan; /* a home that has not moved loses its target */
	size_t at;             /* in plan.homes */
	struct placement_switches switches;
	struct plan_cluster before;
	struct plan_cluster after;
	struct balance replicas; /* of a dry run: still to do in `after` */

	/* Measuring. */
	struct usage_read read;
	uint64_t roots[MAILGROUP_USAGE_ROOTS_MAX];
	struct mailgroup_usage usages[MAILGROUP_USAGE_ROOTS_MAX];

	/* Moving. */
	struct rebalance_slot {
		struct rebalance_home *home;
		uint64_t move;
		enum directory_move_reason reason;
	} open[REBALANCE_PARALLEL];
	unsigned open_count;
	unsigned open_in_cluster;
	uint64_t intents_after;
	size_t moved;
	size_t failed;
	struct buf failure;     /* the first */
	bool next_is_less_safe; /* the target of the home `at` */
	unsigned blocked_looks;
	uint32_t most_moves;

	/* The reply. */
	json_t *page;
	uint64_t listed_bytes;
};

/* Moves the homes of the plan, and then waits for the replicas. */
extern const struct flow_table rebalance_run_table;

/* Sends the result, and ends the call. */
void rebalance_reply(struct admin_call *call);

#endif

/*
 * Which users `murderctl rebalance` moves: as few as give each mail group its
 * weight's share of the homes (users and shared trees).
 *
 * Groups of weight 0, and those without a serving replica, are left alone.
 * Moves that are under way count as done.
 */
#ifndef CLUSTER_REBALANCE_H
#define CLUSTER_REBALANCE_H

#include "base/arena.h"
#include "cluster/directory/directory.h"

struct rebalance_move {
	struct slice user;
	uint32_t source;
	uint32_t target;
};

struct rebalance_group {
	uint32_t group;
	uint32_t weight;
	bool is_closed;  /* it may lose users, but gains none */
	uint64_t before; /* homes */
	uint64_t after;
	uint64_t movable; /* users */
};

struct rebalance {
	struct rebalance_group *groups; /* that take part, by number */
	size_t group_count;
	struct rebalance_move *moves;
	size_t move_count;
};

/* Walks all users. The result is in the arena. */
void rebalance_plan(struct store_txn *txn, struct arena *arena,
		    struct rebalance *plan_r);

#endif

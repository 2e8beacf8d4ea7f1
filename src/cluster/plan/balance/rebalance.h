/*
 * Which homes (users and shared trees) `murderctl rebalance` moves, so that
 * each mail group has its weight's share of the bytes.
 *
 * Groups of weight 0, and those without a serving replica, are left alone.
 * Moves that are under way count as done.
 */
#ifndef CLUSTER_REBALANCE_H
#define CLUSTER_REBALANCE_H

#include "base/arena.h"
#include "cluster/plan/plan.h"

struct rebalance_home {
	struct slice name; /* of the user, or of the top shared folder */
	uint64_t root;     /* quota root */
	uint64_t bytes;
	uint32_t source;
	uint32_t target; /* 0: it stays */
	bool is_shared;
	bool is_fixed; /* it is being moved or migrated, or has no mailbox */
};

struct rebalance_group {
	uint32_t group;
	uint32_t weight;
	bool is_closed;  /* it may lose homes, but gains none */
	bool is_single;  /* it is meant to have one replica */
	uint64_t before; /* homes */
	uint64_t after;
	uint64_t bytes_before;
	uint64_t bytes_after;
};

/* Zeroed: empty. */
struct rebalance {
	struct arena arena;
	struct rebalance_group *groups; /* that take part, by number */
	size_t group_count;
	struct rebalance_home *homes;
	size_t home_count;
	bool is_listed;

	/* private */
	struct rebalance_group **by_number; /* NULL: it does not take part */
	size_t home_room;
	struct slice after; /* the last mailbox that was read */
};

/* Lists the groups and their users. */
void rebalance_list_users(struct rebalance *plan, struct store_txn *txn);

/*
 * Reads on through the mailboxes; repeat it until `is_listed`. The homes are
 * then sorted by group, and the caller sets their bytes.
 */
void rebalance_list_shared(struct rebalance *plan, struct store_txn *txn);

/*
 * Leaves only the homes that move, the largest first. `cluster` has the free
 * space of the nodes.
 */
void rebalance_choose(struct rebalance *plan,
		      const struct plan_cluster *cluster);

void rebalance_fini(struct rebalance *plan);

#endif

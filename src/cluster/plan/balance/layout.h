/*
 * The cluster as it will be after some moves, and the rules for one more.
 * Internal to balance.c.
 */
#ifndef CLUSTER_BALANCE_LAYOUT_H
#define CLUSTER_BALANCE_LAYOUT_H

#include "cluster/plan/balance/balance.h"

#define LAYOUT_VOTERS_MAX 5

/* Groups that are almost empty will grow, so they are spread by number. */
enum layout_measure {
	LAYOUT_BY_BYTES,
	LAYOUT_BY_NUMBER,
	LAYOUT_MEASURES,
};

struct layout_node {
	const struct plan_member *member;
	unsigned zone;     /* equal for the nodes of a zone */
	bool is_preferred; /* as a leader */
	double load[LAYOUT_MEASURES];
	double stored;  /* the sizes of its groups, before any move */
	double gained;  /* disk space that the moves take; negative: free */
	unsigned moves; /* that copy from or to it */
};

struct layout_voter {
	struct layout_node *node;
	uint64_t raft_id; /* 0: it has moved here */
};

struct layout_group {
	const struct plan_group *group;
	enum layout_measure measure;
	double load; /* of each full replica */
	bool vote_only;
	bool has_moved;
	bool has_urgent_move; /* which no move for even load may delay */
	struct layout_voter voters[LAYOUT_VOTERS_MAX];
	unsigned voter_count; /* 0: the group is being repaired or changed */
};

/* Nodes and groups are in the order of the cluster's. */
struct layout {
	const struct plan_cluster *cluster;
	struct layout_node *nodes;
	struct layout_group *groups;
};

struct layout_move {
	struct layout_group *group;
	struct layout_voter *voter;
	struct layout_node *to; /* NULL: the vote is given up */
};

/* The state before all moves, including those under way. */
void layout_init(struct layout *layout, const struct plan_cluster *cluster,
		 struct arena *arena);

/* `raft_id` must be one of the group's voters in the layout. */
struct layout_move layout_find(const struct layout *layout, uint32_t group,
			       uint64_t raft_id, uint32_t to);

/* BALANCE_NO_REASON: the move is not allowed, or improves nothing. */
enum balance_reason layout_judge(const struct layout *layout,
				 const struct layout_move *move);

/* How much more even the load becomes; negative if it becomes less even. */
double layout_gain(const struct layout_move *move);

void layout_apply(const struct layout_move *move);

static inline double layout_weight(const struct layout_node *node)
{
	return node->member->weight > 0 ? node->member->weight : 1;
}

#endif

/*
 * Which replicas and votes should move, and which of those moves may begin now
 * (docs/design/placement.md). Pure; results are in the arena.
 */
#ifndef CLUSTER_BALANCE_H
#define CLUSTER_BALANCE_H

#include "cluster/plan/plan.h"

/* Moves under way: in the cluster, and from or to one node. */
#define BALANCE_MOVES_MAX 16
#define BALANCE_NODE_MOVES_MAX 2

/* Free space in percent: a node sheds below the first, and keeps the second. */
#define BALANCE_SHED_PERCENT 10
#define BALANCE_KEEP_PERCENT 20

/* What a message adds to the size of its group besides its body, in bytes. */
#define BALANCE_MESSAGE_BYTES 1024

static inline uint64_t balance_size(uint64_t bytes, uint64_t messages)
{
	return bytes + messages * BALANCE_MESSAGE_BYTES;
}

/* The most urgent first. No move undoes what a more urgent one achieves. */
enum balance_reason {
	BALANCE_UNDER_WAY,
	BALANCE_ZONE,            /* a zone has a majority of the voters */
	BALANCE_ZONE_BY_WITNESS, /* likewise, and only a witness helps */
	BALANCE_WITNESS,         /* a full node can replace the witness */
	BALANCE_SPACE,           /* the node is short of space */
	BALANCE_LEADER_ZONE, /* no voter is in the zone preferred for leaders */
	BALANCE_EVEN,        /* the node has more than its share */
	BALANCE_NO_REASON,
};

struct balance_move {
	uint32_t group;
	uint64_t raft_id; /* of the replica that moves */
	uint32_t from;
	uint32_t to; /* 0: the directory goes from five voters to three */
	bool vote_only;
	uint64_t bytes; /* to copy */
	enum balance_reason reason;
	bool begins; /* set by balance_choose */
};

struct balance {
	struct balance_move *moves; /* those under way come first */
	unsigned count;
	unsigned under_way;
	uint64_t bytes;
};

/* All moves that are due. Each replica moves at most once. */
void balance_plan(const struct plan_cluster *cluster, struct arena *arena,
		  struct balance *plan_r);

/* No group is being created or repaired. Moves begin only then. */
bool balance_is_settled(const struct plan_cluster *cluster,
			struct arena *arena);

/*
 * Marks the moves that may begin now, if they are at least as urgent as
 * `least`. Returns their number.
 */
unsigned balance_choose(const struct plan_cluster *cluster,
			struct balance *plan, enum balance_reason least,
			struct arena *arena);

/* Whether the member keeps enough free space if it gets `bytes` more. */
bool balance_has_space(const struct plan_member *member, double bytes);

/* "zones", for people and for JSON. */
const char *balance_reason_text(enum balance_reason reason);

#endif

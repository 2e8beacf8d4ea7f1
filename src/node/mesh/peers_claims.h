/*
 * Which process of a member is admitted. A copy of a data directory has the
 * member's key, so the key does not decide. The mesh refuses a process that
 *
 *   - runs on another home than the one that is admitted for its member, or
 *   - would replace a link with a process at another location,
 *
 * and reports it as a claim. The refused process dials again, and by then the
 * owner of the mesh may have decided (docs/design/copies.md).
 */
#ifndef NODE_MESH_PEERS_CLAIMS_H
#define NODE_MESH_PEERS_CLAIMS_H

#include "node/mesh/peers.h"

/* A process that was refused, because another one may be the member. */
struct peers_claim {
	uint32_t node;
	uint32_t start;
	struct peer_whereabouts where;
	bool dialled; /* it answered at an address that this node has for it */
	char host[IO_ADDR_TEXT_MAX];
};

/* What has been decided about a member. */
struct peers_ruling {
	uint32_t node;
	uint64_t home; /* the one that is admitted */
	/* This process is told that it is a copy. Location 0: none is. */
	uint64_t copy_location;
	uint32_t copy_start;
	uint64_t original_home;
};

struct peers_rulings {
	struct peer_whereabouts self;
	unsigned count; /* other members are admitted on PEER_HOME_FIRST */
	struct peers_ruling at[PEERS_MAX];
};

/*
 * From any thread, also just before peers_start; copied. Links with a home that
 * is no longer admitted are cut.
 */
void peers_set_rulings(struct peers *peers,
		       const struct peers_rulings *rulings);

#endif

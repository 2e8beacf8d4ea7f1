/*
 * A replica on a witness (docs/design/witness.md). It hands leadership over at
 * once. In a mail group it lists no missing bodies and vouches for none.
 *
 * All functions but replica_witness_tick may be called on any thread.
 */
#ifndef RAFT_REPLICA_WITNESS_H
#define RAFT_REPLICA_WITNESS_H

#include <stdbool.h>

struct replica;
struct sha256;

/* A witness becomes a full replica by going through these in order. */
enum replica_witness {
	WITNESS_OFF,
	WITNESS_ON,
	WITNESS_ENDING, /* a transaction or snapshot may still skip bodies */
	WITNESS_ENDED,  /* lists missing bodies again, but lacks older ones */
};

/* Only the replica itself goes from WITNESS_ENDING to WITNESS_ENDED. */
void replica_set_witness(struct replica *replica, enum replica_witness state);
enum replica_witness replica_get_witness(const struct replica *replica);

static inline bool replica_is_witness(const struct replica *replica)
{
	return replica_get_witness(replica) != WITNESS_OFF;
}

/* ---- within the replica ---- */

/* An applier_have for the replica `arg`: the body is stored, or not needed. */
bool replica_witness_have(void *arg, const struct sha256 *hash);

void replica_witness_tick(struct replica *replica);

#endif

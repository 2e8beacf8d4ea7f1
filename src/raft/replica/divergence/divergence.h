/*
 * A replica has diverged if it has committed entries that its leader lacks.
 * That happens only when another node has forgotten what it acknowledged, and
 * this replica may then have the only copy of some mail. It is parked before
 * the leader can overwrite anything (docs/design/storage.md).
 */
#ifndef RAFT_DIVERGENCE_H
#define RAFT_DIVERGENCE_H

#include <stdbool.h>

struct replica;

/* The flag file in the directory of such a replica. */
#define DIVERGED_FILE "diverged"

/* Beside it: the tables lack entries, so they do not name all its bodies. */
#define PARTIAL_FILE "partial"

enum divergence {
	DIVERGENCE_NONE,
	DIVERGENCE_SAVING, /* parked; its log is still needed */
	DIVERGENCE_SAVED,  /* its tables have everything, and the flag is set */
};

/* From any executor. */
enum divergence replica_divergence(struct replica *replica);

/*
 * The node was removed: the replica is parked and saved like one that has
 * diverged. On the log loop; it does nothing to one that is already parked.
 */
void replica_set_aside(struct replica *replica);

/* A peer has shown that this node was reverted. From any executor. */
bool replica_was_reverted(struct replica *replica);

#endif

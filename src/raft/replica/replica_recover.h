/*
 * A group whose majority is lost for ever: one replica that is left becomes its
 * only voter, and the others that are left follow it.
 *
 * What only the lost ones had is gone, though it was acknowledged. So this must
 * be the replica that has most: the highest {term, index} of a last entry, the
 * term first. Then it has all that any of the others has seen committed, and
 * they need not be told: they follow whoever leads with a newer log.
 *
 * The lost replicas must never come back: two of them would be a majority of
 * the configuration that they know. That is the caller's business.
 */
#ifndef RAFT_REPLICA_RECOVER_H
#define RAFT_REPLICA_RECOVER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct replica;

struct replica_recovery {
	const uint64_t *left; /* raft ids of the others that are left */
	unsigned left_count;
	uint64_t term; /* the highest that a running replica is in */
	bool deposes;  /* a leader that has no tables, and so never serves */
};

/*
 * On the log loop. After ERR_NONE the replica leads within some election
 * timeouts, as soon as its disk has it; a process that dies before that finds
 * the group as it was, and it may be done again.
 *
 * ERR_BUSY: it ends its catch-up first; call again. ERR_INUSE may follow for a
 * few heartbeats, because that looks like a leader's work.
 * ERR_UNAVAILABLE: parked, stopping, or without usable tables; ERR_INUSE: the
 * group has a leader; ERR_INVALID: this replica is none of its servers.
 */
must_use enum err replica_recover(struct replica *replica,
				  const struct replica_recovery *recovery);

#endif

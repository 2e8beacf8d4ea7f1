/*
 * Cuts a replica's log on request, so that none of its present entries is left
 * (docs/design/sweep.md). The cut includes a checkpoint. On the log loop.
 */
#ifndef RAFT_REPLICA_CUT_H
#define RAFT_REPLICA_CUT_H

#include "raft/replica/replica.h"

/* A leader waits so long for followers to get the entries that will go. */
#define REPLICA_CUT_FOLLOWERS_MS 10000

enum replica_cut_state {
	REPLICA_CUT_NEW,
	REPLICA_CUT_WAITS,
	/* Raft cuts only when it applies an entry: propose any command. */
	REPLICA_CUT_NEEDS_ENTRY,
	REPLICA_CUT_DONE,
};

/* Zeroed before its first step. It may be abandoned at any time. */
struct replica_cut {
	enum replica_cut_state state;

	/* raft/'s own */
	uint64_t through;
	uint64_t began_ms;
};

/*
 * To be repeated until the state is DONE. ERR_UNAVAILABLE: the replica is
 * parked, stopping or catching up. ERR_FULL: no room for the checkpoint.
 */
must_use enum err replica_cut_step(struct replica *replica,
				   struct replica_cut *cut);

/*
 * Appends a `struct store_env *` for each set of tables that a snapshot has
 * replaced. Their files have no names, and stay open until store_env_release.
 */
void replica_list_replaced(const struct replica *replica, struct buf *envs);

#endif

/*
 * A checkpoint of a replica on request, for the compaction of its file
 * (store/compaction.h).
 */
#ifndef RAFT_REPLICA_CHECKPOINT_H
#define RAFT_REPLICA_CHECKPOINT_H

#include "raft/replica/replica.h"

struct replica_checkpoint {
	struct executor *home;

	/* ERR_UNAVAILABLE: parked, stopping or being replaced; ERR_FULL. */
	enum err err;

	/* raft/'s own */
	struct replica *replica;
	struct task task;
	task_run *done;
};

/*
 * Takes a checkpoint that begins after this call, and then runs `done` with
 * request->task on request->home. Any thread; one at a time for each replica.
 */
void replica_checkpoint_request(struct replica *replica,
				struct replica_checkpoint *request,
				task_run *done);

#endif

/*
 * A replica's checkpoints as the node sees them: on request, for the compaction
 * of its file (store/tables/compaction.h), and for a clean stop.
 */
#ifndef RAFT_REPLICA_CHECKPOINT_H
#define RAFT_REPLICA_CHECKPOINT_H

#include "base/list.h"
#include "raft/replica/replica.h"

struct replica_checkpoint {
	struct executor *home;

	/* ERR_UNAVAILABLE: parked, stopping or being replaced; ERR_FULL. */
	enum err err;

	/* raft/'s own */
	struct replica *replica;
	struct list link;
	struct task task;
	task_run *done;
};

/*
 * Takes a checkpoint that begins after this call, and then runs `done` with
 * request->task on request->home. Any thread.
 */
void replica_checkpoint_request(struct replica *replica,
				struct replica_checkpoint *request,
				task_run *done);

/*
 * The last checkpoint has all of the state, so the files are intact as they
 * are. False also without a state. Nothing may run on the applier.
 */
bool replica_is_checkpointed(struct replica *replica);

#endif

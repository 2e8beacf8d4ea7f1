/*
 * Proposes MOVE_FOLDERS, and waits for the move that it begins
 * (cluster/directory/members/folder_move.h).
 */
#ifndef NODE_FLOW_FOLDER_MOVE_WAIT_H
#define NODE_FLOW_FOLDER_MOVE_WAIT_H

#include "cluster/directory/members/folder_move.h"
#include "node/flow/flow.h"

/* A move that copies nothing for this long is rolled back. */
#define FOLDER_MOVE_IDLE_MS 30000

/* Zero it. It may be used several times. */
struct folder_move_wait {
	struct buf refusal; /* the payload, if MOVE_FOLDERS was refused */

	/* private */
	struct flow flow;
	struct flow *caller;
	struct buf command;
	bool is_deleted;
	struct directory_move_folders_result begun;
	struct directory_move move; /* as it was last seen */
	bool is_open;
	bool has_arrived; /* by its mailbox, if it is no longer open */
	uint64_t done;
	uint64_t advanced_ms;
};

void folder_move_wait_fini(struct folder_move_wait *wait);

/*
 * The errors are the refusals of MOVE_FOLDERS and those of a rollback. After
 * ERR_STALE or ERR_MOVED nothing has changed, and the caller should begin
 * again. The move goes on if the outcome is unknown.
 */
must_use struct flow_next
folder_move_await(struct flow *flow, struct folder_move_wait *wait,
		  const struct directory_move_folders *command, unsigned next);

#endif

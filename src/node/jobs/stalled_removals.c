/*
 * Repeats USER_REMOVE for a failed proposer (stalled_removals.h).
 */
#include "node/jobs/stalled_removals.h"

#include "base/fault.h"
#include "cluster/directory/accounts/removal_progress.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/undo/undo.h"
#include "node/core/cluster_clock.h"

#define REMOVAL_STALLED_MS 30000

/* The proposer's clock may have been ahead. */
bool proposer_has_stalled(const struct node *node, uint64_t last_step_ms)
{
	uint64_t stalled_ms = TUNED(removal_stalled_ms, REMOVAL_STALLED_MS);
	uint64_t now_ms = node_time_ms(node);

	return now_ms >= last_step_ms + stalled_ms ||
	       last_step_ms >= now_ms + stalled_ms;
}

static void answered(struct proposal *proposal);

/* Takes over `body`. */
static void propose(struct stalled_removals *removals, struct buf body)
{
	struct proposal *proposal = &removals->proposal;
	struct replica *directory = node_replica(removals->node, 0);

	proposal_fini(proposal);
	proposal_init(proposal, io_loop_executor(removals->node->main),
		      removals);
	proposal->body = body;
	proposal->kind = DIRECTORY_USER_REMOVE;
	proposal->version = DIRECTORY_COMMAND_VERSION;
	removals->busy = directory && !removals->stopped;
	if (removals->busy)
		replica_propose(directory, proposal, answered);
}

static void answered(struct proposal *proposal)
{
	struct stalled_removals *removals = proposal->owner;
	struct directory_user_remove_result result;
	struct buf body = { 0 };

	removals->busy = false;
	if (proposal->err ||
	    directory_user_remove_result(buf_slice(&proposal->result),
					 &result) ||
	    !result.more)
		return;
	buf_add_slice(&body, buf_slice(&proposal->body));
	propose(removals, body);
}

static void take_over(struct stalled_removals *removals, struct store_txn *txn,
		      const struct removal_progress *progress)
{
	struct directory_user user;
	struct buf body = { 0 };

	if (undo_user_find(txn, progress->user, &user) &&
	    !directory_user_remove_encode(
		    &(struct directory_user_remove){
			    user.name, progress->keep_ms, true, user.id },
		    &body))
		propose(removals, body);
	else
		buf_fini(&body);
}

bool stalled_removals_check(struct stalled_removals *removals,
			    struct store_txn *directory)
{
	struct removal_progress progress;

	while (!removals->busy &&
	       removal_progress_next(directory, removals->after, &progress)) {
		removals->after = progress.user;
		if (proposer_has_stalled(removals->node, progress.last_step_ms))
			take_over(removals, directory, &progress);
	}
	if (!removals->busy)
		removals->after = 0;
	return removal_progress_next(directory, 0, &progress);
}

void stalled_removals_init(struct stalled_removals *removals, struct node *node)
{
	*removals = (struct stalled_removals){ .node = node };
	proposal_init(&removals->proposal, io_loop_executor(node->main),
		      removals);
}

void stalled_removals_fini(struct stalled_removals *removals)
{
	proposal_fini(&removals->proposal);
}

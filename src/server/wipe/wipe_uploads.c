/*
 * While any member is due for a wipe, this job cancels the operations that this
 * node has abandoned. Their holds would keep bodies on the group's replicas.
 */
#include "node/core/node_read.h"
#include "node/core/remotes.h"
#include "raft/replica/requests/abandoned.h"
#include "server/wipe/wipe_impl.h"

#define CANCEL_EVERY_MS 5000
#define LOOK_AFTER_MS 1000 /* a change of the directory */

struct uploads {
	struct job job;
	unsigned place; /* among the node's proposers */
};

enum {
	CANCEL,
	CANCELLED
};

static void answered(struct proposal *proposal)
{
	flow_resume(proposal->owner, proposal->err);
}

static struct flow_next cancel(struct flow *flow)
{
	const struct uploads *uploads = flow->owner;
	struct remotes *remotes = flow->node->remotes;
	struct proposer *proposer =
		remotes ? remotes_proposer_at(remotes, uploads->place) : NULL;

	if (!proposer || uploads->job.is_stopped)
		return flow_end(flow, ERR_NONE);
	(void)flow_command(flow);
	proposer_cancel_abandoned(proposer, &flow->proposal, answered);
	return flow_wait(CANCELLED);
}

/* A group that does not answer is tried again by the next run. */
static struct flow_next cancelled(struct flow *flow)
{
	struct uploads *uploads = flow->owner;

	uploads->place += !flow->proposal.recorded;
	return flow_go(flow, CANCEL);
}

static const struct flow_step steps[] = {
	[CANCEL] = { "cancel an operation", cancel, THEN(CANCELLED),
		     WAITS_LONG },
	[CANCELLED] = { "choose the next", cancelled, THEN(CANCEL),
			TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("abandoned uploads", steps);

static bool some_member_is_due(struct job *job)
{
	struct buf names = { 0 };
	struct store_txn *txn;
	bool is_due;

	if (!node_read_begin(job->node, 0, &txn))
		return true;
	wipe_list_due(txn, 0, &names);
	is_due = !node_read_end(&txn) || names.len > 0;
	buf_fini(&names);
	return is_due;
}

static void begin(struct job *job)
{
	struct uploads *uploads = job->state;

	uploads->place = 0;
}

const struct job_type wipe_uploads_job = {
	.name = "abandoned-uploads",
	JOB_STATE(struct uploads),
	.table = &table,
	.is_wanted = some_member_is_due,
	.rouses = JOB_ON(DIRECTORY_ADVANCED),
	.every_ms = CANCEL_EVERY_MS,
	.gather_ms = LOOK_AFTER_MS,
	.begin = begin,
};

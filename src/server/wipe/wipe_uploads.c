/*
 * While any member is due for a wipe, this job cancels the operations that this
 * node has abandoned. Their holds would keep bodies on the group's replicas.
 */
#include "base/mem.h"
#include "node/core/node_read.h"
#include "node/core/remotes.h"
#include "raft/replica/requests/abandoned.h"
#include "server/wipe/wipe_impl.h"

#define CANCEL_EVERY_MS 5000
#define LOOK_AFTER_MS 1000 /* a change of the directory */

/* Each group has its own: without a majority, a CANCEL gets no answer. */
struct cancel {
	struct proposal proposal;
	struct proposer *proposer;
	struct list link;
};

struct uploads {
	struct job job;
	struct list cancels; /* those under way */
};

/* A group that has refused is tried again by the next run. */
static void answered(struct proposal *proposal)
{
	struct cancel *cancel = container_of(proposal, struct cancel, proposal);
	const struct job *job = proposal->owner;

	if (proposal->recorded && !job->is_stopped) {
		proposer_cancel_abandoned(cancel->proposer, proposal, answered);
		return;
	}
	list_remove(&cancel->link);
	proposal_fini(proposal);
	mem_free(cancel);
}

static void begin_cancel(struct uploads *uploads, struct proposer *proposer)
{
	struct cancel *cancel;

	LIST_FOREACH (&uploads->cancels, it)
		if (LIST_ENTRY(it, struct cancel, link)->proposer == proposer)
			return;
	cancel = mem_zalloc(1, sizeof(*cancel));
	cancel->proposer = proposer;
	list_append(&uploads->cancels, &cancel->link);
	proposal_init(&cancel->proposal, uploads->job.flow.home, &uploads->job);
	proposer_cancel_abandoned(proposer, &cancel->proposal, answered);
}

static enum err run(struct job *job)
{
	struct remotes *remotes = job->node->remotes;
	struct proposer *proposer;

	for (unsigned n = 0;
	     remotes && (proposer = remotes_proposer_at(remotes, n)); n++)
		begin_cancel(job->state, proposer);
	return ERR_NONE;
}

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

static void init(struct job *job)
{
	struct uploads *uploads = job->state;

	list_init(&uploads->cancels);
}

static bool is_busy(struct job *job)
{
	struct uploads *uploads = job->state;

	return !list_empty(&uploads->cancels);
}

const struct job_type wipe_uploads_job = {
	.name = "abandoned-uploads",
	JOB_STATE(struct uploads),
	.run = run,
	.is_wanted = some_member_is_due,
	.rouses = JOB_ON(DIRECTORY_ADVANCED),
	.every_ms = CANCEL_EVERY_MS,
	.gather_ms = LOOK_AFTER_MS,
	.init = init,
	.is_busy = is_busy,
};

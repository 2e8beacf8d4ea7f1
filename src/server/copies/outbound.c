/*
 * Whether the cluster sends anything to other servers. The directory's setting
 * decides. The file `node` keeps the last state, because a node that starts may
 * lead a mail group before its directory is current.
 */
#include "base/log.h"
#include "cluster/directory/directory.h"
#include "node/core/node_read.h"
#include "node/core/trust/copy_settings.h"
#include "node/flow/job.h"
#include "server/core/outbound/cutoff.h"

#define LOOK_MS 500 /* while it is off: the directory may have caught up */

struct outbound {
	struct job job;
	struct keeper_write write;
};

static void set_state(struct node *node, bool off)
{
	atomic_store(&node->outbound_off, off);
	cutoff_set(off);
	LOG_INFO("outbound connections are %s", off ? "off" : "on");
	node_announce(&node->events, NODE_EVENT_OUTBOUND_CHANGED);
}

/* Only a current directory turns it on, and none of an unfinished copy. */
static bool is_wanted_off(const struct node *node)
{
	bool is_current = !node->identity.copy_of[0] &&
			  replica_is_fresh(node_directory(node), UINT32_MAX);
	struct store_txn *txn;
	struct slice value;
	bool off;

	if (!node_read_begin(node, 0, &txn))
		return node->outbound_off;
	off = directory_setting_find(txn, SLICE_LIT(COPY_SETTING_OUTBOUND),
				     &value);
	if (!node_read_end(&txn))
		return node->outbound_off;
	return off || (node->outbound_off && !is_current);
}

static void written(struct keeper_write *write)
{
	struct flow *flow = write->owner;

	if (write->err)
		LOG_WARN("cannot write %s/node: %s", flow->node->settings->data,
			 err_text(write->err));
	flow_resume(flow, write->err);
}

static struct flow_next look(struct flow *flow)
{
	struct outbound *outbound = flow->owner;
	struct node *node = flow->node;
	bool off = is_wanted_off(node);

	if (off != node->outbound_off)
		set_state(node, off);
	if (off)
		job_run_within(&outbound->job, LOOK_MS);
	if (off == node->identity.outbound_off)
		return flow_end(flow, ERR_NONE);
	node->identity.outbound_off = off;
	outbound->write.owner = flow;
	keeper_write(node->keeper, &outbound->write, written);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "record the state", look, THEN_END },
};

static const struct flow_table table =
	FLOW_TABLE("outbound connections", steps);

static void resume_state(struct job *job)
{
	if (job->node->identity.outbound_off)
		set_state(job->node, true);
}

/* It starts before the jobs that send. */
const struct job_type outbound_job = {
	.name = "outbound-switch",
	JOB_STATE(struct outbound),
	.table = &table,
	.wakes = JOB_ON(DIRECTORY_APPLIED),
	.is_basic = true,
	.init = resume_state,
};

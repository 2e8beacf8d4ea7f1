/*
 * A job that keeps this node's member row true: what its program can, which
 * changes when another release is started, and where other nodes reach it.
 *
 * The cluster's feature level follows when all members can more (plan.h). It
 * never sinks: a program that cannot what the cluster does must not take part,
 * as it would meet commands that it does not know.
 *
 * While the level is held, the row has the cluster's level (upgrade.h).
 */
#include "base/log.h"
#include "cluster/directory/directory_command.h"
#include "cluster/plan/upgrade.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"

#define OWN_ROW_RETRY_MS 5000

struct own_row {
	struct job job;
	struct buf command; /* that the last look at the row has called for */
	/*
	 * The row has had cluster_address since this start. Another address
	 * after that is the operator's (`murderctl node set`), and stays.
	 */
	bool address_was_set;
};

static bool has_address(const struct directory_member *row, struct slice own)
{
	for (unsigned i = 0; i < row->address_count; i++)
		if (slice_eq(row->addresses[i], own))
			return true;
	return false;
}

/*
 * The level for the row: the cluster's while it is held. This snapshot is no
 * older than the row, so the row's epoch guards against a later hold. If it
 * cannot be read, the row stays as it is until the next look.
 */
static uint32_t offered_level(struct own_row *own,
			      const struct directory_member *row,
			      uint32_t cluster_level)
{
	struct store_txn *txn;

	if (cluster_level == own_feature_level())
		return cluster_level;
	if (node_read_begin(own->job.node, 0, &txn)) {
		bool held = upgrade_is_held(txn);

		if (node_read_end(&txn))
			return held ? cluster_level : own_feature_level();
	}
	job_run_within(&own->job, OWN_ROW_RETRY_MS);
	return row->feature_level;
}

/* What is not as it is; 0: the row is true. */
static uint8_t differs(const struct own_row *own,
		       const struct directory_member *row, uint32_t level)
{
	const struct settings *settings = own->job.node->settings;
	uint8_t fields = 0;

	if (row->feature_level != level)
		fields |= DIRECTORY_MEMBER_FEATURE_LEVEL;
	if (settings->cluster.count > 0 && !own->address_was_set)
		fields |= DIRECTORY_MEMBER_ADDRESSES;
	return fields;
}

static void plan_change(struct own_row *own, const struct directory_member *row,
			uint32_t level)
{
	uint8_t fields = differs(own, row, level);
	struct node *node = own->job.node;
	struct directory_member_set command = {
		.fields = fields,
		.member = *row,
	};
	enum err err;

	if (!fields)
		return;
	command.member.feature_level = level;
	if (fields & DIRECTORY_MEMBER_ADDRESSES) {
		command.member.addresses[0] =
			slice_str(node->settings->cluster_address);
		command.member.address_count = 1;
	}
	err = directory_member_set_encode(&command, &own->command);
	if (!err) {
		job_run_within(&own->job, 0);
		return;
	}
	buf_clear(&own->command);
	LOG_ERROR("cannot update this node's member record: %s", err_text(err));
}

/* An address that `bootstrap` has found beats a default cluster_address. */
static void look(void *arg, const struct node_event *event)
{
	struct own_row *own = arg;
	const struct directory_member *row = event->member.row;
	const struct settings *settings = own->job.node->settings;
	uint32_t cluster_level = event->member.cluster_level;

	if (has_address(row, slice_str(settings->cluster_address)) ||
	    (settings->bootstrap.finds_address && row->address_count > 0))
		own->address_was_set = true;
	if (own->job.phase == JOB_RUNNING || own->job.is_stopped)
		return;
	buf_clear(&own->command);
	if (cluster_level > own_feature_level()) {
		LOG_ERROR("this release is too old: the cluster has feature "
			  "level %u and this murderd supports up to %u; "
			  "stopping; upgrade it",
			  cluster_level, own_feature_level());
		node_stop(own->job.node);
	} else {
		plan_change(own, row, offered_level(own, row, cluster_level));
	}
}

/* After a failure there is no command: the row is looked at again first. */
static struct flow_next set(struct flow *flow)
{
	struct own_row *own = flow->owner;

	if (own->command.len == 0)
		return flow_end(flow, ERR_NONE);
	buf_add_slice(flow_command(flow), buf_slice(&own->command));
	buf_clear(&own->command);
	return flow_propose_at(flow, node_directory(flow->node),
			       DIRECTORY_MEMBER_SET, ERR_NONE, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "update the member record", set, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("this node's row", steps);

static void init(struct job *job)
{
	node_subscribe(&job->node->events, NODE_EVENT_OWN_ROW, look, job);
}

/* ERR_STALE: the row has changed since the look. */
static void look_again(struct job *job)
{
	if (!job->is_stopped && (!job->err || job->err == ERR_STALE))
		node_peers_wake(job->node);
}

static void fini(struct job *job)
{
	struct own_row *own = job->state;

	buf_fini(&own->command);
}

const struct job_type own_row_job = {
	.name = "member-record",
	JOB_STATE(struct own_row),
	.table = &table,
	.first_ms = JOB_NEVER,
	.retry_ms = OWN_ROW_RETRY_MS,
	.longest_ms = OWN_ROW_RETRY_MS,
	.is_basic = true,
	.init = init,
	.end = look_again,
	.fini = fini,
};

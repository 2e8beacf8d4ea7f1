/*
 * The wait for the serving floor (upgrade_wait.h).
 *
 * READ the directory -> JUDGE it with the nodes' reports: again, or -> serve
 * -> record the floor in the identity
 *
 * The manager raises the levels. A node that need not wait only records.
 */
#include "server/daemon/upgrade_wait.h"

#include "base/log.h"
#include "cluster/plan/upgrade.h"
#include "node/control/reports.h"
#include "node/flow/job.h"
#include "server/health/troubles.h"
#include "server/daemon/daemon_impl.h"
#include "server/daemon/node_serve.h"

/* A group that elects no leader in this time does not hold up the others. */
#define ELECTIONS_MS 10000

struct upgrade_wait {
	struct job job;
	struct arena arena;
	struct plan_cluster cluster;
	uint64_t raised_ms; /* when the directory was first seen at the floor */
	struct keeper_write write;
};

bool upgrade_wait_is_needed(const struct node *node)
{
	return node->identity.ready && !identity_has_served(&node->identity) &&
	       node_feature_level(node) < SERVING_FLOOR;
}

/* A failed write costs only another wait, at a start with empty tables. */
static void recorded(struct keeper_write *write unused_arg)
{
}

static void record_floor(struct upgrade_wait *wait)
{
	struct node *node = wait->job.node;

	node->identity.served_level = SERVING_FLOOR;
	keeper_write(node->keeper, &wait->write, recorded);
}

static void serve(struct node *node)
{
	struct buf why = { 0 };

	LOG_INFO("the cluster has feature level %u: serving clients",
		 node_feature_level(node));
	services_start_rest(node);
	if (node_listen_clients(node, &why))
		troubles_cannot_listen(node->server->troubles, buf_cstr(&why));
	buf_fini(&why);
}

enum {
	READ,
	JUDGE
};

static enum err load(struct flow *flow, struct store_txn *txn)
{
	struct upgrade_wait *wait = flow->owner;

	return plan_load(&wait->cluster, txn, &wait->arena);
}

static struct flow_next read_directory(struct flow *flow)
{
	return flow_read_directory(flow, load, JUDGE);
}

static struct flow_next judge(struct flow *flow)
{
	struct upgrade_wait *wait = flow->owner;
	struct reports *reports = flow->node->reports;
	uint64_t now_ms = job_now_ms(&wait->job);

	if (wait->cluster.feature_level < SERVING_FLOOR)
		return flow_end(flow, ERR_END);
	if (wait->raised_ms == 0)
		wait->raised_ms = now_ms;
	reports_now(reports);
	reports_fill(reports, &wait->cluster,
		     now_ms - reports_listened_ms(reports), &wait->arena);
	if (!upgrade_groups_may_serve(&wait->cluster,
				      now_ms - wait->raised_ms < ELECTIONS_MS))
		return flow_end(flow, ERR_END);
	serve(flow->node);
	record_floor(wait);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read the directory", read_directory, THEN(JUDGE),
		   WAITS_LONG },
	[JUDGE] = { "compare the levels", judge, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the upgrade", steps);

/* A node that has joined learns its cluster's level only with its row. */
static void on_row(void *arg, const struct node_event *event)
{
	struct upgrade_wait *wait = arg;
	const struct node *node = wait->job.node;

	if (!wait->job.is_stopped && !node->awaits_upgrade &&
	    event->member.cluster_level >= SERVING_FLOOR &&
	    node->identity.served_level < SERVING_FLOOR)
		record_floor(wait);
}

static void init(struct job *job)
{
	node_subscribe(&job->node->events, NODE_EVENT_OWN_ROW, on_row,
		       job->state);
	if (job->node->awaits_upgrade)
		LOG_INFO("waiting for feature level %u before serving clients; "
			 "see `murderctl status`",
			 SERVING_FLOOR);
}

static bool awaits_upgrade(struct job *job)
{
	return job->node->awaits_upgrade;
}

static void forget_cluster(struct job *job)
{
	struct upgrade_wait *wait = job->state;

	arena_fini(&wait->arena);
}

const struct job_type upgrade_wait_job = {
	.name = "upgrade-wait",
	JOB_STATE(struct upgrade_wait),
	.table = &table,
	.is_wanted = awaits_upgrade,
	.first_ms = 1,
	.every_ms = 100,
	.is_basic = true,
	.init = init,
	.end = forget_cluster,
};

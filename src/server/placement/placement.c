/*
 * Measures, sends and keeps the placement reports (placement.h). They are only
 * hints: an outdated one can cause a needless move, but no unsafe one.
 */
#include "server/placement/placement.h"

#include "base/log.h"
#include "cluster/mailgroup/mailgroup_usage.h"
#include "cluster/plan/balance/balance.h"
#include "cluster/plan/plan_rules.h"
#include "node/control/reports.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/health/troubles.h"
#include "server/core/conn/server.h"
#include "upgrade/defaults/created.h"

#define BELIEVED_MS 10000 /* the progress */
#define DISKS_MAX (2 * PEERS_MAX)

/* Measuring reads a row for each user, so large groups are measured rarely. */
#define MEASURED_ROWS_PER_MS 2

struct known_disk {
	uint32_t node;
	uint64_t at_ms;
	uint64_t used_bytes;
	uint64_t free_bytes;
};

struct placement {
	struct job job;

	struct known_disk disks[DISKS_MAX];
	uint64_t sizes[DIRECTORY_GROUPS_MAX + 1];
	bool has_size[DIRECTORY_GROUPS_MAX + 1];
	struct placement_progress own;
	struct placement_progress heard;
	uint64_t heard_ms;
	uint64_t measure_at_ms;

	/* This round; the worker's while it runs. */
	struct placement_size led[NODE_GROUPS_MAX];
	size_t led_count;
	bool measures;
	bool was_requested;
	uint64_t rows;
	struct body_stats stats;
};

static struct placement *placement_of(const struct node *node)
{
	return job_state(node, &placement_job);
}

struct placement_switches placement_read_switches(struct store_txn *directory)
{
	return placement_switches_get(
		directory, !upgrade_keeps_closed(directory, CLOSED_PLACEMENT));
}

/* ---- what is known ---- */

/* The node's entry, or else the oldest. */
static struct known_disk *disk_of(struct placement *placement, uint32_t node)
{
	struct known_disk *oldest = placement->disks;

	for (size_t i = 0; i < DISKS_MAX; i++) {
		if (placement->disks[i].node == node)
			return &placement->disks[i];
		if (placement->disks[i].at_ms < oldest->at_ms)
			oldest = &placement->disks[i];
	}
	return oldest;
}

static void keep(struct placement *placement, uint32_t from,
		 const struct placement_report *report)
{
	*disk_of(placement, from) = (struct known_disk){
		.node = from,
		.at_ms = job_now_ms(&placement->job),
		.used_bytes = report->used_bytes,
		.free_bytes = report->free_bytes,
	};
	for (size_t i = 0; i < report->size_count; i++) {
		placement->sizes[report->sizes[i].group] =
			report->sizes[i].bytes;
		placement->has_size[report->sizes[i].group] = true;
	}
	if (report->progress.state != PLACEMENT_UNKNOWN) {
		placement->heard = report->progress;
		placement->heard_ms = job_now_ms(&placement->job);
	}
}

void placement_take_report(struct node *node, uint32_t from,
			   struct slice payload)
{
	struct placement_report report;
	struct arena arena = { 0 };

	if (placement_report_decode(payload, &arena, &report))
		LOG_WARN("cannot decode a placement report from node %u", from);
	else
		keep(placement_of(node), from, &report);
	arena_fini(&arena);
}

bool placement_fill(const struct node *node, struct plan_cluster *cluster,
		    struct arena *arena)
{
	struct placement *placement = placement_of(node);
	bool is_known = true;

	reports_fill(node->reports, cluster,
		     job_now_ms(&placement->job) -
			     reports_listened_ms(node->reports),
		     arena);
	for (unsigned i = 0; i < cluster->member_count; i++) {
		struct plan_member *member = &cluster->members[i];
		const struct known_disk *disk =
			disk_of(placement, member->node);

		if (disk->node != member->node) {
			is_known &= !plan_is_heard(cluster, member->node);
			continue;
		}
		member->has_disk = disk->free_bytes != UINT64_MAX;
		member->used_bytes = disk->used_bytes;
		member->free_bytes = disk->free_bytes;
	}
	for (unsigned i = 0; i < cluster->group_count; i++) {
		struct plan_group *group = &cluster->groups[i];

		if (group->group == 0 || group->group > DIRECTORY_GROUPS_MAX)
			continue;
		group->bytes = placement->sizes[group->group];
		is_known &= placement->has_size[group->group];
	}
	return is_known;
}

struct placement_progress placement_progress(const struct node *node)
{
	const struct placement *placement = placement_of(node);

	if (placement->own.state != PLACEMENT_UNKNOWN ||
	    job_now_ms(&placement->job) - placement->heard_ms > BELIEVED_MS)
		return placement->own;
	return placement->heard;
}

void placement_set_progress(struct node *node,
			    struct placement_progress progress)
{
	placement_of(node)->own = progress;
}

/* ---- this node's report ---- */

enum {
	MEASURE,
	SEND
};

/* ERR_END: the node has never had a peer. `rebalance` gets fresh sizes. */
static enum err read_directory(struct flow *flow, struct store_txn *txn)
{
	struct placement *placement = flow->owner;
	bool requested = placement_read_switches(txn).requested;
	struct directory_counters counters;

	placement->measures |= requested && !placement->was_requested;
	placement->was_requested = requested;
	directory_counters_get(txn, &counters);
	return counters.next_node > 2 ? ERR_NONE : ERR_END;
}

static enum err measure_work(struct flow *flow)
{
	struct placement *placement = flow->owner;
	enum err err = flow_read(flow, 0, read_directory);
	size_t kept = 0;

	if (err)
		return err;
	body_store_get_stats(flow->node->bodies, &placement->stats);
	if (!placement->measures)
		return ERR_NONE;
	placement->rows = 0;
	for (size_t i = 0; i < placement->led_count; i++) {
		struct placement_size size = placement->led[i];
		struct mailgroup_usage total;
		struct store_txn *txn;

		if (!node_read_begin(flow->node, size.group, &txn))
			continue;
		placement->rows += mailgroup_usage_total(txn, &total);
		size.bytes = balance_size(total.octets, total.messages);
		if (node_read_end(&txn))
			placement->led[kept++] = size;
	}
	placement->led_count = kept;
	return ERR_NONE;
}

static struct flow_next measure(struct flow *flow)
{
	struct placement *placement = flow->owner;
	const struct node *node = flow->node;

	placement->measures =
		job_now_ms(&placement->job) >= placement->measure_at_ms;
	placement->led_count = 0;
	for (unsigned i = 1; i < node->group_count; i++) {
		struct replica_status status;

		replica_get_status(node_group(node, i)->replica, &status);
		if (!status.leader || status.group > DIRECTORY_GROUPS_MAX)
			continue;
		placement->measures |= !placement->has_size[status.group];
		placement->led[placement->led_count++] =
			(struct placement_size){
				status.group, placement->sizes[status.group]
			};
	}
	return flow_on_pool(flow, measure_work, SEND);
}

/* A separate volume for the tables counts only when it is full. */
static uint64_t free_bytes(const struct node *node)
{
	struct volume_space space = troubles_disk_free(node->server->troubles);
	uint64_t reserve = node->settings->space_min;

	if (space.bodies <= reserve || space.data <= reserve)
		return 0;
	return space.bodies == UINT64_MAX ? UINT64_MAX : space.bodies - reserve;
}

static struct flow_next send_report(struct flow *flow)
{
	struct placement *placement = flow->owner;
	const struct placement_report report = {
		.used_bytes = placement->stats.segment_octets,
		.free_bytes = free_bytes(flow->node),
		.progress = placement->own,
		.sizes = placement->led,
		.size_count = placement->led_count,
	};
	struct buf out = { 0 };

	if (placement->measures)
		placement->measure_at_ms =
			job_now_ms(&placement->job) +
			placement->rows / MEASURED_ROWS_PER_MS;
	keep(placement, flow->node->identity.node, &report);
	placement_report_encode(&report, &out);
	node_peers_tell_later(flow->node, 0, TOLD_PLACEMENT, buf_slice(&out));
	buf_fini(&out);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[MEASURE] = { "measure the groups", measure, THEN(SEND) },
	[SEND] = { "send the report", send_report, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a placement report", steps);

const struct job_type placement_job = {
	.name = "placement-report",
	JOB_STATE(struct placement),
	.table = &table,
	.every_ms = PLACEMENT_REPORT_MS,
	.is_basic = true,
};

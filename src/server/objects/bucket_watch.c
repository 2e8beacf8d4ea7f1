/*
 * The job of bucket_watch.h. It reads only the local tables.
 */
#include "server/objects/bucket_watch.h"

#include <inttypes.h>

#include "cluster/directory/directory_command.h"
#include "node/core/node_peers.h"
#include "node/flow/job.h"
#include "server/objects/identity.h"
#include "server/objects/mover.h"
#include "server/objects/patrol.h"

/* From a change of the directory, while the cluster has no bucket. */
#define UNUSED_MS 10000

/* A lost object in a node's report: its group and kind of loss, and its id. */
#define LOST_VALUES (1 + STANDING_OBJECT_VALUES)

struct bucket_watch {
	struct job job;
	struct bucket_view view;
	bool is_used;
	struct standing_list own_keys;
	uint64_t wanted_key; /* with which another node encrypts; 0: none */
	struct bucket_usage counted; /* the worker's */
	uint64_t missing_key;        /* of a live object; 0: none */
	uint64_t found_key;          /* the worker's */
	const struct key_ring *scanned_ring;
	unsigned scanned_changes; /* node->group_changes */
	uint64_t scan_at_ms;
	bool scans;
	bool has_lost_report; /* it has read the one from before its start */
};

/* ---- the directory ---- */

static bool plan_report(struct flow *flow, struct store_txn *txn,
			const char *kind, uint32_t node,
			const struct standing_list *list)
{
	const struct standing_name name = standing_report_name(kind, node);
	struct directory_setting_put put;
	struct buf value = { 0 };
	struct slice stored;
	bool differs;

	standing_list_encode(list, &value);
	put = (struct directory_setting_put){ slice_str(name.text),
					      buf_slice(&value) };
	differs = directory_setting_find(txn, put.name, &stored)
			  ? !slice_eq(stored, put.value)
			  : value.len > 0;
	if (differs)
		differs =
			!directory_setting_put_encode(&put, flow_command(flow));
	buf_fini(&value);
	return differs;
}

static void recall_lost(struct node *node, struct store_txn *txn)
{
	struct standing_list list;

	standing_report(txn, STANDING_REPORT_LOST, node->identity.node, &list);
	for (size_t at = 0; at + LOST_VALUES <= list.count; at += LOST_VALUES)
		objects_note_lost(node->objects,
				  &(const struct objects_lost){
					  (uint32_t)(list.at[at] >> 1),
					  standing_object_at(&list, at + 1),
					  list.at[at] & 1 ? ERR_CORRUPT
							  : ERR_MISSING_BODY });
}

/* A restart must not hide what the next cycle would find only in weeks. */
static bool plan_lost_report(struct flow *flow, struct store_txn *txn)
{
	struct bucket_watch *watch = flow->owner;
	struct objects_lost lost[OBJECTS_LOST_MAX];
	struct standing_list list = { .count = 0 };
	size_t count;

	if (!flow->node->objects ||
	    !node_has(flow->node, FEATURE_BUCKET_CHECKS))
		return false;
	if (!watch->has_lost_report)
		recall_lost(flow->node, txn);
	watch->has_lost_report = true;
	count = objects_list_lost(flow->node->objects, lost);
	for (size_t i = 0; i < count && i < STANDING_LIST_MAX / LOST_VALUES;
	     i++) {
		list.at[list.count++] = (uint64_t)lost[i].group << 1 |
					(lost[i].err == ERR_CORRUPT);
		standing_add_object(&list, &lost[i].id);
	}
	return plan_report(flow, txn, STANDING_REPORT_LOST,
			   flow->node->identity.node, &list);
}

static bool plan_reports(struct flow *flow, struct store_txn *txn,
			 const struct directory_member *member)
{
	static const struct standing_list none;
	const struct bucket_watch *watch = flow->owner;
	const uint32_t node = member->node;

	if (member->state == DIRECTORY_MEMBER_REMOVED)
		return plan_report(flow, txn, STANDING_REPORT_KEYS, node,
				   &none) ||
		       plan_report(flow, txn, STANDING_REPORT_BUCKET, node,
				   &none) ||
		       plan_report(flow, txn, STANDING_REPORT_LOST, node,
				   &none);
	return node == flow->node->identity.node &&
	       (plan_report(flow, txn, STANDING_REPORT_KEYS, node,
			    &watch->own_keys) ||
		plan_lost_report(flow, txn));
}

/* ERR_STALE: it has encoded a command that corrects a report. */
static enum err read_directory(struct flow *flow, struct store_txn *txn)
{
	struct bucket_watch *watch = flow->owner;
	const uint32_t self = flow->node->identity.node;
	struct directory_member member;
	struct directory_walk walk;
	struct standing_list keys;
	bool differs = false;

	standing_read(flow->node, txn, &watch->view.standing);
	watch->view.collects = flow->node->objects &&
			       mover_collecting_node(flow->node, txn) == self;
	watch->view.token = bucket_identity_token(txn);
	watch->wanted_key = 0;
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member)) {
		standing_keys(txn, member.node, &keys);
		if (standing_needs_keys(&member) && member.node != self &&
		    keys.count > 0 &&
		    !standing_list_has(&watch->own_keys, keys.at[0]))
			watch->wanted_key = keys.at[0];
		differs = differs || plan_reports(flow, txn, &member);
	}
	directory_walk_end(&walk);
	watch->is_used = flow->node->objects || watch->wanted_key ||
			 watch->view.standing.prefixes.count > 0;
	watch->view.needs_bucket = directory_member_find(txn, self, &member) &&
				   standing_needs_keys(&member) &&
				   !watch->view.standing.is_recalled;
	if (!watch->view.needs_bucket)
		watch->wanted_key = 0;
	return differs ? ERR_STALE : ERR_NONE;
}

/* ---- the local groups, on a worker ---- */

static enum err count_group(struct flow *flow, struct store_txn *txn)
{
	struct bucket_watch *watch = flow->owner;
	const struct mailgroup_object_totals totals =
		mailgroup_object_totals(txn);
	struct mailgroup_object object = { 0 };

	watch->counted.bodies += totals.live_bodies;
	watch->counted.bytes += totals.live_bytes;
	while (watch->scans && totals.live_bodies > 0 &&
	       mailgroup_object_next(txn, &object.id, &object))
		if (object.live_bodies > 0 &&
		    !standing_list_has(&watch->own_keys, object.key))
			watch->found_key = object.key;
	return ERR_NONE;
}

static enum err count_groups(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;
	const struct node *node = flow->node;
	enum err err = ERR_NONE;

	watch->counted = (struct bucket_usage){ 0 };
	watch->found_key = 0;
	for (unsigned i = 1; i < node->group_count; i++)
		if (flow_read(flow, node_group(node, i)->number, count_group))
			err = ERR_UNAVAILABLE;
	return err;
}

enum {
	READ,
	COUNT,
	NOTE
};

static struct flow_next read_reports(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;
	const struct objects *objects = flow->node->objects;
	const struct key_ring *ring = objects ? objects_keys(objects) : NULL;
	enum err err;

	watch->own_keys.count = 0;
	for (size_t i = 0; ring && i < ring->count; i++)
		standing_list_add(&watch->own_keys,
				  cipher_key_id(ring->ciphers[i]));
	watch->scans =
		ring &&
		(ring != watch->scanned_ring || watch->view.usage.bodies == 0 ||
		 watch->scanned_changes != flow->node->group_changes ||
		 job_now_ms(&watch->job) >= watch->scan_at_ms);
	watch->scanned_ring = ring;
	watch->scanned_changes = flow->node->group_changes;
	err = flow_read(flow, 0, read_directory);
	if (err == ERR_STALE)
		return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, ERR_NONE,
				    COUNT);
	return flow_check(flow, err, COUNT);
}

static struct flow_next count(struct flow *flow)
{
	const struct bucket_watch *watch = flow->owner;

	if (!watch->is_used || flow->node->is_witness || flow->node->stopping)
		return flow_end(flow, flow->err);
	return flow_on_pool(flow, count_groups, NOTE);
}

static struct flow_next note(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;

	watch->view.usage = watch->counted;
	if (watch->scans) {
		watch->missing_key = watch->found_key;
		watch->scan_at_ms =
			job_now_ms(&watch->job) +
			(watch->missing_key || flow->err ? BUCKET_UNWELL_MS
							 : BUCKET_WELL_MS);
	}
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[READ] = { "report the keys", read_reports, THEN(COUNT), WAITS_LONG },
	[COUNT] = { "read the groups", count, THEN(NOTE), TAKES_ERRORS,
		    WAITS_LONG },
	[NOTE] = { "note the result", note, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("the keys of objects", steps);

/* ---- the job ---- */

static void guide_others(struct job *job)
{
	struct objects_health health;

	if (!job->node->objects || job->is_stopped)
		return;
	objects_get_health(job->node->objects, &health);
	if (health.failing_since_ms)
		node_peers_tell_later(job->node, 0, TOLD_OBJECTS_REACH,
				      BUCKET_REACH_ASKED);
	bucket_identity_review(job->node);
	patrol_review(job->node);
}

static uint64_t tick_ms(struct job *job)
{
	const struct bucket_watch *watch = job->state;

	return watch->is_used || job->node->objects ? BUCKET_TICK_MS : 0;
}

const struct job_type bucket_watch_job = {
	.name = "bucket-keys",
	JOB_STATE(struct bucket_watch),
	.table = &table,
	.first_ms = BUCKET_TICK_MS,
	.period_ms = tick_ms,
	.wakes = JOB_ON(DIRECTORY_ADVANCED),
	.gather_ms = UNUSED_MS,
	.end = guide_others,
};

const struct bucket_view *bucket_view(const struct node *node)
{
	const struct bucket_watch *watch = job_state(node, &bucket_watch_job);

	return &watch->view;
}

/* ---- troubles ---- */

void check_objects_keys(const struct node *node, struct buf *out)
{
	const struct bucket_watch *watch = job_state(node, &bucket_watch_job);
	struct objects_health health = { 0 };

	if (node->objects)
		objects_get_health(node->objects, &health);
	if (!node->objects && watch->view.usage.bodies > 0)
		buf_printf(out,
			   "the setting `objects` is absent, so this node "
			   "cannot read %" PRIu64 " old messages",
			   watch->view.usage.bodies);
	else if (!node->objects && watch->wanted_key)
		buf_add_str(out, "other nodes have the setting `objects` and "
				 "this one does not, so no mail moves to the "
				 "bucket");
	else if (health.keys_why[0])
		buf_printf(out, "objects.key_file cannot be read (%s)",
			   health.keys_why);
	else if (watch->missing_key)
		buf_printf(out,
			   "objects.key_file lacks the key %016" PRIx64
			   ", so this node cannot read some old mail",
			   watch->missing_key);
	else if (watch->wanted_key)
		buf_printf(out,
			   "objects.key_file lacks the key %016" PRIx64
			   ", so the nodes that have it first move no mail to "
			   "the bucket",
			   watch->wanted_key);
}

void check_objects_lost(const struct node *node, struct buf *out)
{
	struct objects_lost lost[OBJECTS_LOST_MAX];
	size_t count =
		node->objects ? objects_list_lost(node->objects, lost) : 0;

	if (count == 0 && node->objects && node->objects->archived > 0)
		buf_printf(out,
			   "old mail cannot be read: %" PRIu64 " object(s) are "
			   "in an archive class; remove the bucket's lifecycle "
			   "rule, and copy them back to a readable class",
			   (uint64_t)node->objects->archived);
	if (count == 0)
		return;
	buf_printf(out, "old mail is lost in the bucket (the object %s is %s",
		   object_name_of(&lost[0].id).text,
		   lost[0].err == ERR_CORRUPT ? "altered" : "missing");
	if (count > 1)
		buf_printf(out, ", and %zu more", count - 1);
	buf_add_str(out, ")");
}

void check_objects_uploads(const struct node *node, struct buf *out)
{
	const struct bucket_watch *watch = job_state(node, &bucket_watch_job);
	const struct standing *standing = &watch->view.standing;
	const struct slice problem = mover_problem(node);

	if (!node->objects || standing->is_muted)
		return;
	if (standing->is_recalled) {
		if (watch->view.usage.bodies > 0)
			buf_add_str(out, "some mail still depends on the "
					 "bucket, because `murderctl objects "
					 "recall` has not finished");
		return;
	}
	if (standing_is_in_doubt(standing) && !standing->is_detached)
		buf_add_str(out, standing_refusal(standing));
	else if (standing_has_twin(standing) && !standing_is_in_doubt(standing))
		buf_add_str(out, STANDING_TWIN_TEXT);
	else if (problem.len > 0)
		buf_printf(out, "the last work on the bucket has failed (%.*s)",
			   SLICE_FMT(problem));
}

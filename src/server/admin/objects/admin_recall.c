/*
 * `murderctl objects recall`: stops the uploads, and commits RECALL for every
 * placed body. The replicas fetch the bodies from the store themselves.
 *
 * When a batch fails, this node reads the object to learn which bodies are
 * lost, and goes on with the others.
 */
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/directory_move.h"
#include "server/admin/objects/admin_objects.h"
#include "server/objects/body_recall.h"
#include "server/objects/inspection.h"
#include "server/admin/objects/orders.h"
#include "server/objects/standing.h"

#define BATCH_BODIES 128
#define BATCH_BYTES (4u << 20)
#define TRIES_MAX 8     /* of a batch; from the third on, with one body */
#define PASSES_MAX 3    /* over all groups: a user's move can outrun one */
#define LISTED_MAX 1000 /* messages in the result */
#define AGAIN_MS 500

struct recall {
	struct orders orders; /* first */
	struct group_numbers groups;
	size_t group_at;
	struct object_query objects;
	size_t object_at;
	struct object_id after;
	struct object_query records;
	size_t record_at;
	struct object_inspection inspection; /* has the current object */
	bool is_inspected;
	bool was_down; /* the last object could not be read */

	struct body_recall command;
	struct sha256 hashes[BATCH_BODIES];
	size_t count;
	size_t batch_end; /* in `records` */
	uint64_t batch_bytes;
	unsigned failures;

	unsigned passes;
	uint64_t first_move; /* that was open when the count began */
	uint64_t moves_end;  /* later ones began after the last pass; or 0 */
	uint64_t placed;     /* bodies, as last counted */
	uint64_t total_bytes;
	uint64_t lost;
	struct bucket_report report;
	json_t *messages;
};

/* ---- one object ---- */

enum {
	PAGE,
	BATCH,
	COMMITTED,
	INSPECTED
};

static struct flow_next next_page(struct flow *flow)
{
	struct recall *recall = admin_state(flow);

	recall->record_at = 0;
	return object_query_records(flow, &recall->records,
				    recall->inspection.group,
				    &recall->inspection.object.id,
				    recall->records.next_offset, BATCH);
}

static void fill_batch(struct recall *recall)
{
	const struct object_query *page = &recall->records;
	const size_t max = recall->failures > 1 ? 1 : BATCH_BODIES;
	size_t at = recall->record_at;

	recall->count = 0;
	recall->batch_bytes = 0;
	for (; at < page->record_count && recall->count < max &&
	       recall->batch_bytes < BATCH_BYTES;
	     at++) {
		if (recall->is_inspected &&
		    slice_set_has(&recall->inspection.lost,
				  sha256_slice(&page->records[at].hash)))
			continue;
		recall->hashes[recall->count++] = page->records[at].hash;
		recall->batch_bytes += page->records[at].length;
	}
	recall->batch_end = at;
}

static struct flow_next send_batch(struct flow *flow)
{
	struct recall *recall = admin_state(flow);
	const uint32_t group = recall->inspection.group;

	if (flow->node->stopping || admin_is_gone(flow->owner))
		return flow_end(flow, ERR_CLOSED);
	fill_batch(recall);
	if (recall->count == 0)
		return recall->records.more ? flow_go(flow, PAGE)
					    : flow_end(flow, ERR_NONE);
	recall->command = (struct body_recall){
		.group = group,
		.source = group,
		.hashes = recall->hashes,
		.count = recall->count,
		.skips_witness = true,
	};
	return body_recall_run(flow, &recall->command, COMMITTED);
}

static struct flow_next committed(struct flow *flow)
{
	struct recall *recall = admin_state(flow);

	if (!flow->err) {
		recall->record_at = recall->batch_end;
		recall->failures = 0;
		recall->report.bodies += recall->count;
		recall->report.bytes += recall->batch_bytes;
		admin_progress_step(flow->owner, SLICE_LIT("recalling mail"),
				    recall->report.bytes, recall->total_bytes);
		return flow_go(flow, BATCH);
	}
	if (++recall->failures == TRIES_MAX || flow->err == ERR_FULL)
		return flow_end(flow, flow->err);
	if (recall->is_inspected)
		return flow_delay(flow, AGAIN_MS, BATCH);
	recall->inspection.messages =
		json_array_size(recall->messages) < LISTED_MAX
			? recall->messages
			: NULL;
	return object_inspection_run(flow, &recall->inspection, INSPECTED);
}

static struct flow_next inspected(struct flow *flow)
{
	struct recall *recall = admin_state(flow);

	recall->is_inspected = true;
	recall->lost += slice_set_count(&recall->inspection.lost);
	return flow_go(flow, BATCH);
}

static const struct flow_step object_steps[] = {
	[PAGE] = { "list its records", next_page, THEN(BATCH) },
	[BATCH] = { "recall some", send_batch, THEN(PAGE, COMMITTED),
		    WAITS_LONG },
	[COMMITTED] = { "see what has failed", committed,
			THEN(BATCH, INSPECTED), TAKES_ERRORS, WAITS_LONG },
	[INSPECTED] = { "note what is lost", inspected, THEN(BATCH) },
};

static const struct flow_table object_table =
	FLOW_TABLE("recalling an object", object_steps);

/* ---- one group ---- */

enum {
	LIST,
	NEXT,
	OBJECT_ENDED
};

static struct flow_next list_objects(struct flow *flow)
{
	struct recall *recall = admin_state(flow);

	recall->object_at = 0;
	return object_query_list(flow, &recall->objects,
				 recall->inspection.group, &recall->after,
				 OBJECT_QUERY_ROWS, NEXT);
}

static struct flow_next next_object(struct flow *flow)
{
	struct recall *recall = admin_state(flow);
	const struct object_query *page = &recall->objects;

	while (recall->object_at < page->object_count) {
		recall->inspection.object = page->objects[recall->object_at++];
		recall->after = recall->inspection.object.id;
		if (recall->inspection.object.live_bodies == 0)
			continue;
		recall->records.next_offset = 0;
		recall->is_inspected = false;
		recall->failures = 0;
		buf_clear(&recall->inspection.job.why);
		return flow_call(flow, &object_table, OBJECT_ENDED);
	}
	return page->more ? flow_go(flow, LIST) : flow_end(flow, ERR_NONE);
}

static struct flow_next object_ended(struct flow *flow)
{
	struct recall *recall = admin_state(flow);
	struct object_inspection *inspection = &recall->inspection;
	const enum err err = flow->err;
	const bool was_down = recall->was_down;

	/* A missing key concerns only some objects. */
	recall->was_down = err && err != ERR_DENIED;
	if (err == ERR_CLOSED)
		return flow_end(flow, err);
	if (err)
		bucket_report_problem(
			&recall->report,
			"group %u: cannot recall the object %s: %s",
			inspection->group,
			object_name_of(&inspection->object.id).text,
			inspection->job.why.len > 0
				? bucket_job_why(&inspection->job)
				: err_text(err));
	return was_down && recall->was_down ? flow_end(flow, ERR_NONE)
					    : flow_go(flow, NEXT);
}

static const struct flow_step group_steps[] = {
	[LIST] = { "list its objects", list_objects, THEN(NEXT) },
	[NEXT] = { "recall one", next_object, THEN(LIST, OBJECT_ENDED) },
	[OBJECT_ENDED] = { "note the result", object_ended, THEN(NEXT),
			   TAKES_ERRORS },
};

static const struct flow_table group_table =
	FLOW_TABLE("recalling a group", group_steps);

/* ---- the cluster ---- */

enum {
	STOP,
	LIST_NODES,
	AWAIT_NODES,
	LIST_GROUPS,
	ASK_TOTALS,
	ADD_TOTALS,
	NEXT_GROUP,
	GROUP_ENDED
};

static struct flow_next stop_uploads(struct flow *flow)
{
	const struct directory_setting_put put = { SLICE_LIT(STANDING_RECALLED),
						   SLICE_LIT("yes") };

	return flow_propose(
		flow, 0, DIRECTORY_SETTING_PUT,
		directory_setting_put_encode(&put, flow_command(flow)),
		LIST_NODES);
}

static enum err order_pause(struct flow *flow, struct store_txn *txn)
{
	orders_add_backends(flow->owner, txn, ORDER_PAUSE);
	return ERR_NONE;
}

static struct flow_next list_nodes(struct flow *flow)
{
	return flow_read_directory(flow, order_pause, AWAIT_NODES);
}

static struct flow_next await_nodes(struct flow *flow)
{
	return orders_await(flow, "waiting for uploads to end", LIST_GROUPS);
}

static enum err read_groups(struct flow *flow, struct store_txn *txn)
{
	struct recall *recall = admin_state(flow);
	struct directory_counters counters;

	directory_counters_get(txn, &counters);
	if (recall->moves_end == 0)
		recall->moves_end = counters.next_intent;
	recall->first_move = directory_first_open_move(txn);
	group_numbers_read(&recall->groups, txn);
	recall->group_at = 0;
	recall->placed = 0;
	recall->total_bytes = recall->report.bytes;
	return ERR_NONE;
}

static struct flow_next list_groups(struct flow *flow)
{
	return flow_read_directory(flow, read_groups, ASK_TOTALS);
}

/* A move may have read places before their recall, and deliver them later. */
static struct flow_next await_moves(struct flow *flow)
{
	if (flow->node->stopping || admin_is_gone(flow->owner))
		return flow_end(flow, ERR_CLOSED);
	admin_progress_step(flow->owner,
			    SLICE_LIT("waiting for moves between groups"), 0,
			    0);
	return flow_delay(flow, AGAIN_MS, LIST_GROUPS);
}

static struct flow_next ask_totals(struct flow *flow)
{
	struct recall *recall = admin_state(flow);

	if (recall->group_at < recall->groups.count)
		return object_query_list(flow, &recall->objects,
					 recall->groups.at[recall->group_at++],
					 NULL, 0, ADD_TOTALS);
	if (recall->placed == 0 && recall->first_move < recall->moves_end)
		return await_moves(flow);
	if (recall->placed <= recall->lost || recall->passes == PASSES_MAX ||
	    recall->report.problem_count > 0)
		return flow_end(flow, ERR_NONE);
	recall->passes++;
	recall->moves_end = 0;
	recall->group_at = 0;
	recall->lost = 0;
	json_array_clear(recall->messages);
	return flow_go(flow, NEXT_GROUP);
}

static struct flow_next add_totals(struct flow *flow)
{
	struct recall *recall = admin_state(flow);

	if (flow->err)
		return admin_refuse(flow, flow->err,
				    "cannot read group %u: %s; see `murderctl "
				    "status`, and recall again",
				    recall->groups.at[recall->group_at - 1],
				    err_text(flow->err));
	recall->placed += recall->objects.totals.live_bodies;
	recall->total_bytes += recall->objects.totals.live_bytes;
	return flow_go(flow, ASK_TOTALS);
}

static struct flow_next next_group(struct flow *flow)
{
	struct recall *recall = admin_state(flow);

	if (recall->group_at == recall->groups.count)
		return flow_go(flow, LIST_GROUPS);
	recall->inspection.group = recall->groups.at[recall->group_at++];
	recall->after = (struct object_id){ 0 };
	return flow_call(flow, &group_table, GROUP_ENDED);
}

static struct flow_next group_ended(struct flow *flow)
{
	struct recall *recall = admin_state(flow);

	if (flow->err == ERR_CLOSED)
		return flow_end(flow, flow->err);
	if (flow->err)
		bucket_report_problem(
			&recall->report, "cannot read group %u: %s",
			recall->inspection.group, err_text(flow->err));
	return flow_go(flow, NEXT_GROUP);
}

static const struct flow_step steps[] = {
	[STOP] = { "stop the uploads", stop_uploads, THEN(LIST_NODES) },
	[LIST_NODES] = { "list the backends", list_nodes, THEN(AWAIT_NODES) },
	[AWAIT_NODES] = { "wait for them", await_nodes, THEN(LIST_GROUPS) },
	[LIST_GROUPS] = { "list the groups", list_groups, THEN(ASK_TOTALS) },
	[ASK_TOTALS] = { "count placed bodies", ask_totals,
			 THEN(ADD_TOTALS, NEXT_GROUP, LIST_GROUPS) },
	[ADD_TOTALS] = { "add them up", add_totals, THEN(ASK_TOTALS),
			 TAKES_ERRORS },
	[NEXT_GROUP] = { "recall a group", next_group,
			 THEN(LIST_GROUPS, GROUP_ENDED) },
	[GROUP_ENDED] = { "note the result", group_ended, THEN(NEXT_GROUP),
			  TAKES_ERRORS },
};

static void finish(struct admin_call *call)
{
	const struct recall *recall = call->state;
	const struct bucket_report *report = &recall->report;

	if (call->flow.err) {
		admin_fail(call, call->flow.err,
			   "the recall is incomplete: %s; run it again",
			   err_text(call->flow.err));
		return;
	}
	while (json_array_size(recall->messages) > LISTED_MAX)
		json_array_remove(recall->messages,
				  json_array_size(recall->messages) - 1);
	admin_shortfall(call, "incomplete", recall->placed,
			"some mail still depends on the bucket");
	admin_ok(call,
		 FIELDS("bodies", report->bodies, "bytes", report->bytes,
			"incomplete", recall->placed, "lost", recall->lost,
			"messages", json_incref(recall->messages), "problems",
			report->problems ? json_incref(report->problems)
					 : json_array()));
}

static void recall_fini(struct admin_call *call)
{
	struct recall *recall = call->state;

	orders_fini(&recall->orders);
	group_numbers_fini(&recall->groups);
	object_query_fini(&recall->objects);
	object_query_fini(&recall->records);
	object_inspection_fini(&recall->inspection);
	bucket_report_fini(&recall->report);
}

void admin_objects_recall(struct admin_call *call)
{
	struct recall *recall;

	if (!admin_needs_bucket(call))
		return;
	recall = admin_new_state(call, sizeof(*recall), recall_fini);
	recall->messages = admin_keep(call, json_array());
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

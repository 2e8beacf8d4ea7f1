/*
 * `murderctl objects flush`. Other nodes do the work (orders.h):
 *
 *   UPLOAD on the node of each group -> SWEEP everywhere -> on one node:
 *   COMPARE, COLLECT
 */
#include <inttypes.h>

#include "server/objects/object_query.h"
#include "server/admin/objects/orders.h"
#include "server/objects/round.h"
#include "server/objects/standing.h"

#define REPLICA_WAIT_MS 10000 /* for a group without a replica in reach */
#define REPLICA_POLL_MS 200

struct flush {
	struct orders orders; /* first */
	struct standing standing;
	struct bucket_report report;
	uint64_t began_ms;
	json_t *unreachable;
	bool is_put_off;     /* the deletion of unused objects */
	struct buf *finding; /* the first one of the comparison */
};

enum {
	BEGIN,
	PERMIT,
	PLAN,
	UPLOAD,
	PLAN_SWEEP,
	SWEEP,
	PLAN_COMPARE,
	COMPARE,
	PLAN_COLLECT,
	COLLECT,
	END,
	WARN
};

static enum err read_standing(struct flow *flow, struct store_txn *txn)
{
	struct flush *flush = admin_state(flow);

	standing_read(flow->node, txn, &flush->standing);
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	return flow_read_directory(flow, read_standing, PERMIT);
}

static struct flow_next permit(struct flow *flow)
{
	const struct flush *flush = admin_state(flow);
	const char *refusal = standing_refusal(&flush->standing);

	if (!refusal && flush->standing.is_recalled)
		refusal = STANDING_RECALLED_TEXT;
	if (refusal)
		return admin_refuse(flow, ERR_CANNOT, "cannot flush: %s",
				    refusal);
	return flow_go(flow, PLAN);
}

static bool may_wait(const struct admin_call *call)
{
	const struct flush *flush = call->state;

	return !call->node->stopping &&
	       admin_now_ms(call) < flush->began_ms + REPLICA_WAIT_MS;
}

static void order_upload(struct admin_call *call, struct store_txn *txn,
			 uint32_t node, uint32_t group)
{
	json_t *request = orders_add(call, txn, node, ORDER_UPLOAD);

	if (!json_object_get(request, "groups"))
		field_set(request, "groups", json_array());
	field_append(json_object_get(request, "groups"), group);
	field_mark(request, "empty", admin_given(call, "empty"));
}

/* ERR_BUSY: a group has no node yet. */
static enum err order_uploads(struct flow *flow, struct store_txn *txn)
{
	struct admin_call *call = flow->owner;
	struct flush *flush = call->state;
	const bool waits = may_wait(call);
	struct group_numbers groups = { 0 };
	enum err err = ERR_NONE;

	orders_fini(&flush->orders);
	group_numbers_read(&groups, txn);
	for (size_t i = 0; i < groups.count; i++) {
		uint32_t node = round_node(flow->node, txn, groups.at[i]);

		if (node)
			order_upload(call, txn, node, groups.at[i]);
		else if (waits)
			err = ERR_BUSY;
		else
			bucket_report_problem(
				&flush->report,
				"group %u: no full replica can be "
				"reached",
				groups.at[i]);
	}
	group_numbers_fini(&groups);
	return err;
}

static struct flow_next plan(struct flow *flow)
{
	enum err err = flow_read(flow, 0, order_uploads);

	return err == ERR_BUSY ? flow_delay(flow, REPLICA_POLL_MS, PLAN)
			       : flow_check(flow, err, UPLOAD);
}

static struct flow_next upload(struct flow *flow)
{
	return orders_await(flow, "moving old mail", PLAN_SWEEP);
}

static enum err order_sweeps(struct flow *flow, struct store_txn *txn)
{
	orders_add_backends(flow->owner, txn, ORDER_SWEEP);
	return ERR_NONE;
}

static struct flow_next plan_sweep(struct flow *flow)
{
	struct flush *flush = admin_state(flow);

	for (size_t i = 0; i < flush->orders.count; i++) {
		const struct order_sent *order = &flush->orders.at[i];

		bucket_report_add(&flush->report, order->answer);
		if (!order_is_done(order))
			bucket_report_problem(
				&flush->report,
				"%s does not answer, so some of its "
				"groups' mail may not have moved",
				order->name);
	}
	orders_fini(&flush->orders);
	return flow_check(flow, flow_read(flow, 0, order_sweeps), SWEEP);
}

static struct flow_next sweep(struct flow *flow)
{
	return orders_await(flow, "dropping local copies", PLAN_COMPARE);
}

static enum err order_comparison(struct flow *flow, struct store_txn *txn)
{
	uint32_t node = mover_collecting_node(flow->node, txn);

	if (node)
		orders_add(flow->owner, txn, node, ORDER_COMPARE);
	return ERR_NONE;
}

static enum err order_collection(struct flow *flow, struct store_txn *txn)
{
	uint32_t node = mover_collecting_node(flow->node, txn);

	if (node)
		orders_add(flow->owner, txn, node, ORDER_COLLECT);
	return ERR_NONE;
}

static struct flow_next plan_compare(struct flow *flow)
{
	struct flush *flush = admin_state(flow);

	for (size_t i = 0; i < flush->orders.count; i++) {
		const struct order_sent *order = &flush->orders.at[i];

		bucket_report_add(&flush->report, order->answer);
		if (!order_is_done(order))
			field_append(flush->unreachable, order->name);
	}
	orders_fini(&flush->orders);
	/* The store may be down, and would only be waited for once more. */
	if (flush->report.problem_count > 0)
		return flow_end(flow, ERR_NONE);
	return flow_check(flow, flow_read(flow, 0, order_comparison), COMPARE);
}

static struct flow_next compare(struct flow *flow)
{
	return orders_await(flow, "comparing the bucket", PLAN_COLLECT);
}

/* With --empty-bucket, the losses are known. */
static struct flow_next plan_collect(struct flow *flow)
{
	struct flush *flush = admin_state(flow);
	const json_t *answer =
		flush->orders.count ? flush->orders.at[0].answer : NULL;

	buf_add_slice(flush->finding,
		      field_slice(json_array_get(
			      json_object_get(answer, "problems"), 0)));
	if (!admin_given(flow->owner, "empty"))
		admin_shortfall(flow->owner, "problem_count",
				field_number(answer, "problem_count"),
				"some old mail may be unreadable");
	orders_fini(&flush->orders);
	return flow_check(flow, flow_read(flow, 0, order_collection), COLLECT);
}

static struct flow_next collect(struct flow *flow)
{
	return orders_await(flow, "deleting unused objects", END);
}

static struct flow_next end(struct flow *flow)
{
	struct flush *flush = admin_state(flow);
	const json_t *answer =
		flush->orders.count ? flush->orders.at[0].answer : NULL;
	const struct slice pause =
		field_slice(json_object_get(answer, "pause"));
	const uint64_t count = field_number(answer, "problem_count");
	const struct slice problem = field_slice(
		json_array_get(json_object_get(answer, "problems"), 0));

	flush->report.deleted += field_number(answer, "deleted");
	admin_shortfall(flow->owner, "problem_count", count,
			"some unused objects could not be deleted");
	flush->is_put_off = !field_flag(answer, "done") || pause.len > 0;
	if (!field_flag(answer, "done"))
		admin_warn(flow->owner,
			   "the node that deletes unused objects does not "
			   "answer; see `murderctl status`");
	else if (pause.len > 0)
		admin_warn(flow->owner, "unused objects are not deleted: %.*s",
			   SLICE_FMT(pause));
	else if (count > 1)
		admin_warn(flow->owner, "%.*s (and %" PRIu64 " more)",
			   SLICE_FMT(problem), count - 1);
	else if (problem.len > 0)
		admin_warn(flow->owner, "%.*s", SLICE_FMT(problem));
	return flow_read_directory(flow, read_standing, WARN);
}

static struct flow_next warn(struct flow *flow)
{
	const struct flush *flush = admin_state(flow);

	admin_shortfall(flow->owner, "incomplete",
			flush->is_put_off ||
				standing_has_twin(&flush->standing),
			"the deletion of unused objects is put off");
	if (standing_has_twin(&flush->standing))
		admin_warn(flow->owner, STANDING_TWIN_TEXT);
	if (flush->finding->len > 0)
		admin_warn(flow->owner, "%s", buf_cstr(flush->finding));
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "read the directory", begin, THEN(PERMIT) },
	[PERMIT] = { "see if it may upload", permit, THEN(PLAN) },
	[PLAN] = { "choose the nodes", plan, THEN(PLAN, UPLOAD) },
	[UPLOAD] = { "upload", upload, THEN(PLAN_SWEEP) },
	[PLAN_SWEEP] = { "list the backends", plan_sweep, THEN(SWEEP) },
	[SWEEP] = { "sweep", sweep, THEN(PLAN_COMPARE) },
	[PLAN_COMPARE] = { "choose a node", plan_compare, THEN(COMPARE) },
	[COMPARE] = { "compare", compare, THEN(PLAN_COLLECT) },
	[PLAN_COLLECT] = { "choose the collector", plan_collect,
			   THEN(COLLECT) },
	[COLLECT] = { "collect", collect, THEN(END) },
	[END] = { "note its result", end, THEN(WARN) },
	[WARN] = { "name a twin", warn, THEN_END, TAKES_ERRORS },
};

static void finish(struct admin_call *call)
{
	const struct flush *flush = call->state;
	json_t *result;

	if (call->flow.err) {
		admin_fail(call, call->flow.err,
			   "cannot flush: %s; see `murderctl status`",
			   err_text(call->flow.err));
		return;
	}
	admin_shortfall(call, "problem_count", flush->report.problem_count,
			"not all that is due has moved to the bucket");
	result = bucket_report_json(&flush->report);
	field_set(result, "unreachable", json_incref(flush->unreachable));
	admin_ok(call, result);
}

static void flush_fini(struct admin_call *call)
{
	struct flush *flush = call->state;

	orders_fini(&flush->orders);
	bucket_report_fini(&flush->report);
}

void admin_objects_flush(struct admin_call *call)
{
	struct flush *flush = admin_new_state(call, sizeof(*flush), flush_fini);

	flush->began_ms = admin_now_ms(call);
	flush->unreachable = admin_keep(call, json_array());
	flush->finding = admin_buf(call);
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

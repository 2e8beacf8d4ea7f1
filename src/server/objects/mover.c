/*
 * The job of mover.h. A regular round gives way to an order, and begins
 * again after it.
 */
#include "server/objects/mover.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/panic.h"
#include "cluster/directory/undo/erasure.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/upkeep.h"
#include "server/core/json/json_fields.h"
#include "server/objects/collector.h"
#include "server/objects/listing_check.h"
#include "server/objects/identity.h"
#include "server/objects/object_query.h"
#include "server/objects/round.h"

#define SWEEP_AGAIN_MS 200
#define GATHER_MS 200

struct order {
	json_t *request; /* NULL: the slot is free */
	uint64_t asked_ms;
	bool is_done;
	struct bucket_report report;
};

struct mover {
	struct job job;
	uint64_t round_at_ms; /* of the next regular one */
	uint64_t wipe_index;  /* of the last erasure that it has hurried for */
	bool yields;
	struct order orders[MOVER_ORDERS_MAX];
	struct order *order; /* that is running; NULL in a regular round */
	struct list senders;
	struct bucket_report own_report;
	struct bucket_report *report; /* of the running job */
	struct bucket_report totals;
	struct buf upload_problem;
	struct buf collect_problem;
	struct round *round;
	struct collector *collector;
	struct listing_check listing;
	struct bucket_identity identity;
	unsigned place; /* in node->groups */
};

static struct mover *mover_of(const struct node *node)
{
	return job_state(node, &mover_job);
}

uint32_t mover_collecting_node(const struct node *node,
			       struct store_txn *directory)
{
	struct group_numbers groups = { 0 };
	uint32_t found;

	group_numbers_read(&groups, directory);
	found = groups.count ? round_node(node, directory, groups.at[0]) : 0;
	group_numbers_fini(&groups);
	return found;
}

/* ---- steps ---- */

enum {
	BEGIN,
	UPLOADED,
	COLLECT,
	COLLECTED,
	COMPARED,
	IDENTIFIED,
	CATCH_UP,
	SWEEP,
	SWEPT
};

static struct flow_next upload(struct flow *flow)
{
	struct mover *mover = flow->owner;
	struct round_options options = { .report = mover->report,
					 .yields = &mover->yields };

	if (mover->order) {
		const json_t *request = mover->order->request;

		options.groups = json_object_get(request, "groups");
		options.accepts_empty_bucket = field_flag(request, "empty");
		options.yields = NULL;
	}
	if (!mover->round)
		mover->round = round_new();
	return round_run(flow, mover->round, &options, UPLOADED);
}

static struct flow_next begin(struct flow *flow)
{
	struct mover *mover = flow->owner;
	const uint64_t kind =
		mover->order ? field_number(mover->order->request, "kind")
			     : ORDER_UPLOAD;

	mover->place = 1;        /* after the directory */
	if (kind == ORDER_PAUSE) /* its marks would pass over recalled bodies */
		round_free(&mover->round);
	if (kind == ORDER_COMPARE && flow->node->objects)
		return listing_check_run(flow, &mover->listing, COMPARED);
	if (kind == ORDER_SWEEP && flow->node->objects &&
	    !flow->node->is_witness)
		return bucket_identity_run(flow, &mover->identity, IDENTIFIED);
	if (kind == ORDER_SWEEP)
		return flow_go(flow, CATCH_UP);
	if (kind != ORDER_UPLOAD && kind != ORDER_COLLECT)
		return flow_end(flow, ERR_NONE);
	if (flow->node->objects)
		return kind == ORDER_UPLOAD ? upload(flow)
					    : flow_go(flow, COLLECT);
	bucket_report_problem(mover->report, "%s lacks the setting `objects`",
			      flow->node->identity.name);
	return flow_end(flow, ERR_NONE);
}

static void add_counts(struct bucket_report *sum,
		       const struct bucket_report *report)
{
	sum->bodies += report->bodies;
	sum->bytes += report->bytes;
	sum->objects += report->objects;
	sum->repacked += report->repacked;
	sum->deleted += report->deleted;
}

/* Adds the report to the totals, and keeps its first problem. */
static void take_report(struct mover *mover, struct buf *problem)
{
	const struct bucket_report *report = mover->report;

	add_counts(&mover->totals, report);
	mover->totals.problem_count += report->problem_count;
	if (report->objects > 0)
		LOG_INFO("objects: moved %" PRIu64 " bodies and repacked "
			 "%" PRIu64 " into %" PRIu64 " objects",
			 report->bodies, report->repacked, report->objects);
	if (report->deleted > 0)
		LOG_INFO("objects: deleted %" PRIu64 " unused objects",
			 report->deleted);
	buf_set(problem, field_slice(json_array_get(report->problems, 0)));
	bucket_report_fini(&mover->own_report);
	mover->report = &mover->own_report;
}

static enum err check_collector(struct flow *flow, struct store_txn *txn)
{
	return mover_collecting_node(flow->node, txn) ==
			       flow->node->identity.node
		       ? ERR_NONE
		       : ERR_END;
}

static struct flow_next uploaded(struct flow *flow)
{
	struct mover *mover = flow->owner;

	take_report(mover, &mover->upload_problem);
	if (mover->order)
		return flow_end(flow, ERR_NONE);
	buf_clear(&mover->collect_problem);
	return flow_check(flow, flow_read(flow, 0, check_collector), COLLECT);
}

static struct flow_next collect(struct flow *flow)
{
	struct mover *mover = flow->owner;

	return collector_run(flow, &mover->collector, mover->report,
			     mover->order ? NULL : &mover->yields, COLLECTED);
}

static struct flow_next collected(struct flow *flow)
{
	struct mover *mover = flow->owner;

	collector_end(&mover->collector);
	take_report(mover, &mover->collect_problem);
	return flow_end(flow, ERR_NONE);
}

static struct flow_next compared(struct flow *flow)
{
	struct mover *mover = flow->owner;
	const struct listing_check_result *result = &mover->listing.result;

	if (result->lost > 0)
		bucket_report_problem(mover->report,
				      "%" PRIu64 " object(s) in use are lost; "
				      "see `murderctl objects verify`",
				      result->lost);
	if (result->archived > 0)
		bucket_report_problem(mover->report,
				      "%" PRIu64 " object(s) in use are in an "
				      "archive class; see `murderctl status`",
				      result->archived);
	if (flow->err && !flow->node->stopping)
		bucket_report_problem(
			mover->report,
			"cannot compare the bucket with the tables: %s",
			bucket_job_why(&mover->listing.job));
	return flow_end(flow, ERR_NONE);
}

static struct flow_next identified(struct flow *flow)
{
	struct mover *mover = flow->owner;

	if (flow->err && !flow->node->stopping)
		bucket_report_problem(mover->report,
				      "%s may keep its copies: %s",
				      flow->node->identity.name,
				      bucket_job_why(&mover->identity.job));
	return flow_go(flow, CATCH_UP);
}

/* A replica drops only what it has applied as placed. */
static struct flow_next catch_up(struct flow *flow)
{
	struct mover *mover = flow->owner;

	if (flow->err && !flow->node->stopping)
		bucket_report_problem(
			mover->report,
			"%s keeps some copies: a replica there has "
			"not caught up",
			flow->node->identity.name);
	if (mover->place >= flow->node->group_count || flow->node->stopping)
		return flow_go(flow, SWEEP);
	return flow_read_index(
		flow, node_group(flow->node, mover->place++)->number, CATCH_UP);
}

static void sweep_ended(void *flow, const struct upkeep_result *result)
{
	flow_resume(flow, result->err);
}

static struct flow_next sweep(struct flow *flow)
{
	enum err err = flow->node->stopping ? ERR_UNAVAILABLE
					    : upkeep_sweep(flow->node->upkeep,
							   sweep_ended, flow);

	if (err == ERR_BUSY)
		return flow_delay(flow, SWEEP_AGAIN_MS, SWEEP);
	return err ? flow_check(flow, err, SWEPT) : flow_wait(SWEPT);
}

static struct flow_next swept(struct flow *flow)
{
	const struct mover *mover = flow->owner;

	if (flow->err)
		bucket_report_problem(
			mover->report, "%s cannot drop its copies: %s",
			flow->node->identity.name, err_text(flow->err));
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "upload", begin,
		    THEN(UPLOADED, COLLECT, COMPARED, IDENTIFIED, CATCH_UP),
		    WAITS_LONG },
	[UPLOADED] = { "note the uploads", uploaded, THEN(COLLECT),
		       TAKES_ERRORS },
	[COLLECT] = { "collect", collect, THEN(COLLECTED), WAITS_LONG },
	[COLLECTED] = { "note that", collected, THEN_END, TAKES_ERRORS },
	[COMPARED] = { "note the comparison", compared, THEN_END,
		       TAKES_ERRORS },
	[IDENTIFIED] = { "note the identity", identified, THEN(CATCH_UP),
			 TAKES_ERRORS },
	[CATCH_UP] = { "catch up", catch_up, THEN(CATCH_UP, SWEEP),
		       TAKES_ERRORS },
	[SWEEP] = { "sweep", sweep, THEN(SWEEP, SWEPT), WAITS_LONG },
	[SWEPT] = { "note the sweep", swept, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table =
	FLOW_TABLE("the jobs for objects", steps);

/* ---- what runs next ---- */

static void await_round(struct mover *mover, bool soon)
{
	const struct node *node = mover->job.node;
	uint64_t ms = node->settings->objects.after_ms / 4;

	if (ms < MOVER_PERIOD_MIN_MS)
		ms = MOVER_PERIOD_MIN_MS;
	if (ms > MOVER_PERIOD_MAX_MS)
		ms = MOVER_PERIOD_MAX_MS;
	if (soon && ms > MOVER_RETRY_MS)
		ms = MOVER_RETRY_MS;
	mover->round_at_ms = job_now_ms(&mover->job) + TUNED(objects_ms, ms);
}

/* The grace period of an erased user's objects begins with the next round. */
static void hurry_for_erasures(struct mover *mover)
{
	struct erasure erasure = { .id = 0 };
	struct store_txn *txn;

	if (!node_read_begin(mover->job.node, 0, &txn))
		return;
	while (erasure_next(txn, erasure.id, true, &erasure)) {
		if (erasure.bucket_due_ms != 0 ||
		    erasure.wipe_index <= mover->wipe_index)
			continue;
		mover->wipe_index = erasure.wipe_index;
		mover->round_at_ms = 0;
	}
	store_end(&txn);
}

/* Also asks for the next regular round. */
static bool choose_work(struct job *job)
{
	struct mover *mover = job->state;
	uint64_t now_ms = job_now_ms(job);

	MUST(!mover->order);
	for (unsigned i = 0; i < MOVER_ORDERS_MAX && !mover->order; i++)
		if (mover->orders[i].request && !mover->orders[i].is_done)
			mover->order = &mover->orders[i];
	mover->yields = false;
	mover->report =
		mover->order ? &mover->order->report : &mover->own_report;
	if (mover->order || !job->node->objects)
		return mover->order != NULL;
	hurry_for_erasures(mover);
	if (now_ms < mover->round_at_ms)
		job_run_within(job, mover->round_at_ms - now_ms);
	return now_ms >= mover->round_at_ms;
}

static void end_work(struct job *job)
{
	struct mover *mover = job->state;
	const bool has_failed = mover_problem(job->node).len > 0;

	/* An order that a stop has cut short is repeated after the restart. */
	if (mover->order)
		mover->order->is_done = !job->node->stopping;
	if (mover->order ? has_failed && job_now_ms(job) < mover->round_at_ms
			 : !mover->yields)
		await_round(mover, has_failed);
	mover->order = NULL;
	job_run_within(job, 0);
}

/* ---- orders ---- */

static void order_fini(struct order *order)
{
	json_decref(order->request);
	bucket_report_fini(&order->report);
	*order = (struct order){ 0 };
}

/* NULL: all slots are taken. */
static struct order *find_order(struct mover *mover, json_t *request)
{
	struct order *oldest = NULL;

	for (unsigned i = 0; i < MOVER_ORDERS_MAX; i++) {
		struct order *order = &mover->orders[i];

		if (order->request && field_number(order->request, "id") ==
					      field_number(request, "id"))
			return order;
		if ((!order->request || order->is_done) &&
		    (!oldest || order->asked_ms < oldest->asked_ms))
			oldest = order;
	}
	if (!oldest)
		return NULL;
	order_fini(oldest);
	oldest->request = json_incref(request);
	mover->yields = true;
	return oldest;
}

void mover_take_order(const struct node *node, struct slice payload,
		      struct buf *out)
{
	struct mover *mover = mover_of(node);
	json_t *request = field_parse(payload);
	struct order *order;
	json_t *answer;

	if (!mover || mover->job.is_stopped || !request) {
		json_decref(request);
		return;
	}
	order = find_order(mover, request);
	if (order)
		order->asked_ms = job_now_ms(&mover->job);
	if (order && !order->is_done)
		job_run_within(&mover->job, 0);
	answer = order ? bucket_report_json(&order->report) : json_object();
	field_set(answer, "id", field_number(request, "id"));
	field_mark(answer, "done", order && order->is_done);
	field_dump(answer, out);
	json_decref(answer);
	json_decref(request);
}

struct list *mover_senders(const struct node *node)
{
	struct mover *mover = mover_of(node);

	return mover ? &mover->senders : NULL;
}

/* ---- life ---- */

struct bucket_report mover_totals(const struct node *node)
{
	const struct mover *mover = mover_of(node);
	struct bucket_report totals = mover->totals;

	if (mover->job.phase == JOB_RUNNING)
		add_counts(&totals, mover->report);
	return totals;
}

struct slice mover_problem(const struct node *node)
{
	const struct mover *mover = mover_of(node);

	return buf_slice(mover->upload_problem.len > 0
				 ? &mover->upload_problem
				 : &mover->collect_problem);
}

static void mover_init(struct job *job)
{
	struct mover *mover = job->state;

	list_init(&mover->senders);
	await_round(mover, true);
}

static void mover_fini(struct job *job)
{
	struct mover *mover = job->state;

	for (unsigned i = 0; i < MOVER_ORDERS_MAX; i++)
		order_fini(&mover->orders[i]);
	bucket_report_fini(&mover->own_report);
	buf_fini(&mover->upload_problem);
	buf_fini(&mover->collect_problem);
	round_free(&mover->round);
	listing_check_fini(&mover->listing);
	bucket_identity_fini(&mover->identity);
}

const struct job_type mover_job = {
	.name = "objects",
	JOB_STATE(struct mover),
	.table = &table,
	.is_wanted = choose_work,
	.wakes = JOB_ON(INTENTS_CHANGED),
	.gather_ms = GATHER_MS,
	.init = mover_init,
	.end = end_work,
	.fini = mover_fini,
};

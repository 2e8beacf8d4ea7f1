/*
 * The job of patrol.h. STANDING_PATROL has the time of the next step, the
 * group, and the id of the last object that was read.
 */
#include "server/objects/patrol.h"

#include "node/core/cluster_clock.h"
#include "base/read_back_pace.h"
#include "node/flow/job.h"
#include "server/objects/bucket_watch.h"
#include "server/objects/listing_check.h"

#define PAGE_OBJECTS 64

struct patrol {
	struct job job;
	bool was_wanted;          /* at the last review */
	bool had_twin;            /* when the last run began */
	struct bucket_job *cause; /* of this run's failure; or NULL */
	struct buf problem;

	struct listing_check listing;
	struct group_numbers groups;
	uint64_t due_ms;
	uint64_t group; /* the position: the next group, or its last object */
	struct object_id after;
	uint64_t bytes; /* that this step has read */
	struct object_query rows;
	struct object_inspection inspection;
};

enum {
	COMPARE,
	LOAD,
	LIST,
	READ,
	COUNT,
	SAVE
};

static uint64_t budget_of(const struct patrol *patrol)
{
	return read_back_budget(patrol->listing.result.live_bytes);
}

static struct flow_next fail(struct flow *flow, struct bucket_job *cause)
{
	struct patrol *patrol = flow->owner;

	patrol->cause = cause;
	return flow_end(flow, flow->err);
}

static struct flow_next compare(struct flow *flow)
{
	struct patrol *patrol = flow->owner;

	patrol->had_twin =
		standing_has_twin(&bucket_view(flow->node)->standing);
	return listing_check_run(flow, &patrol->listing, LOAD);
}

static enum err read_position(struct flow *flow, struct store_txn *txn)
{
	struct patrol *patrol = flow->owner;
	struct standing_list list = { .count = 0 };

	group_numbers_read(&patrol->groups, txn);
	standing_list_read(txn, STANDING_PATROL, &list);
	patrol->due_ms = list.at[0];
	patrol->group = list.at[1];
	patrol->after = standing_object_at(&list, 2);
	patrol->bytes = 0;
	return ERR_NONE;
}

/* A group that is down does not keep the others' objects from being read. */
static struct flow_next load(struct flow *flow)
{
	struct patrol *patrol = flow->owner;

	if (flow->err && patrol->listing.job.why.len > 0)
		return fail(flow, &patrol->listing.job);
	if (!node_has(flow->node, FEATURE_BUCKET_CHECKS) ||
	    patrol->listing.result.live_bytes == 0)
		return flow_end(flow, ERR_NONE);
	return flow_read_directory(flow, read_position, LIST);
}

static void go_to_group(struct patrol *patrol, uint64_t group)
{
	patrol->group = group;
	patrol->after = (struct object_id){ 0 };
}

static struct flow_next list(struct flow *flow)
{
	struct patrol *patrol = flow->owner;
	const uint64_t time_ms = node_time_ms(flow->node);
	const struct group_numbers *groups = &patrol->groups;
	size_t at = 0;

	if (flow->node->stopping ||
	    (patrol->due_ms > time_ms &&
	     patrol->due_ms - time_ms < READ_BACK_REST_MAX_MS))
		return flow_end(flow, ERR_NONE);
	while (at < groups->count && groups->at[at] < patrol->group)
		at++;
	if (at == groups->count) {
		go_to_group(patrol, 0);
		return flow_go(flow, SAVE);
	}
	if (groups->at[at] != patrol->group)
		go_to_group(patrol, groups->at[at]);
	return object_query_list(flow, &patrol->rows, groups->at[at],
				 &patrol->after, PAGE_OBJECTS, READ);
}

static struct flow_next read_object(struct flow *flow)
{
	struct patrol *patrol = flow->owner;
	const struct object_query *rows = &patrol->rows;

	for (size_t i = 0; !flow->err && i < rows->object_count; i++) {
		if (rows->objects[i].live_bodies == 0) {
			patrol->after = rows->objects[i].id;
			continue;
		}
		if (patrol->bytes >= budget_of(patrol))
			return flow_go(flow, SAVE);
		patrol->inspection.group = (uint32_t)patrol->group;
		patrol->inspection.object = rows->objects[i];
		return object_inspection_run(flow, &patrol->inspection, COUNT);
	}
	if (flow->err || !rows->more)
		go_to_group(patrol, patrol->group + 1);
	return flow_go(flow, LIST);
}

/* A refusal or a missing key has its own trouble, and must not end the cycle.
 */
static struct flow_next count(struct flow *flow)
{
	struct patrol *patrol = flow->owner;

	if (flow->err == ERR_IO || flow->err == ERR_CLOSED)
		return fail(flow, &patrol->inspection.job);
	patrol->after = patrol->inspection.object.id;
	patrol->bytes += patrol->inspection.object.size;
	return flow_go(flow, LIST);
}

static struct flow_next save(struct flow *flow)
{
	const struct patrol *patrol = flow->owner;
	struct standing_list list = {
		{ node_time_ms(flow->node) +
			  read_back_rest_ms(patrol->bytes, budget_of(patrol)),
		  patrol->group },
		2
	};

	standing_add_object(&list, &patrol->after);
	return standing_propose(flow, STANDING_PATROL, &list, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[COMPARE] = { "compare the listing", compare, THEN(LOAD), WAITS_LONG },
	[LOAD] = { "read the position", load, THEN(LIST), TAKES_ERRORS },
	[LIST] = { "find the next object", list, THEN(READ, SAVE) },
	[READ] = { "read it", read_object, THEN(COUNT, LIST, SAVE),
		   TAKES_ERRORS, WAITS_LONG },
	[COUNT] = { "count it", count, THEN(LIST), TAKES_ERRORS },
	[SAVE] = { "store the position", save, THEN_END },
};

static const struct flow_table table =
	FLOW_TABLE("reading objects back", steps);

static bool is_wanted(struct job *job)
{
	const struct bucket_view *view = bucket_view(job->node);

	return view->collects && !view->standing.is_muted &&
	       !job->node->objects->is_other_bucket;
}

static void note_problem(struct job *job)
{
	struct patrol *patrol = job->state;

	buf_clear(&patrol->problem);
	if (patrol->cause && !job->is_stopped)
		buf_printf(&patrol->problem,
			   "cannot check the objects in the bucket (%s)",
			   bucket_job_why(patrol->cause));
	patrol->cause = NULL;
}

static uint64_t pause_ms(struct job *job)
{
	return job->err ? READ_BACK_FIRST_MS : READ_BACK_STEP_MS;
}

static void patrol_fini(struct job *job)
{
	struct patrol *patrol = job->state;

	listing_check_fini(&patrol->listing);
	group_numbers_fini(&patrol->groups);
	object_query_fini(&patrol->rows);
	object_inspection_fini(&patrol->inspection);
	buf_fini(&patrol->problem);
}

const struct job_type patrol_job = {
	.name = "bucket-read-back",
	JOB_STATE(struct patrol),
	.table = &table,
	.is_wanted = is_wanted,
	.first_ms = JOB_NEVER,
	.period_ms = pause_ms,
	.end = note_problem,
	.fini = patrol_fini,
};

/* A twin may have deleted objects while this cluster was off. */
void patrol_review(const struct node *node)
{
	struct patrol *patrol = job_state(node, &patrol_job);
	const bool wanted = is_wanted(&patrol->job);

	if (!wanted) {
		node->objects->archived = 0;
		buf_clear(&patrol->problem);
	} else if (standing_has_twin(&bucket_view(node)->standing) &&
		   !patrol->had_twin) {
		job_run_within(&patrol->job, 0);
	} else if (!patrol->was_wanted || patrol->job.phase == JOB_ASLEEP) {
		job_run_within(&patrol->job, READ_BACK_FIRST_MS);
	}
	patrol->was_wanted = wanted;
}

struct slice patrol_problem(const struct node *node)
{
	const struct patrol *patrol = job_state(node, &patrol_job);

	return buf_slice(&patrol->problem);
}

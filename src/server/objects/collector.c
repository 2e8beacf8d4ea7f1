/*
 * FORGET in every group, and then for each batch of each prefix:
 *
 *   LIST -> the groups -> all counters -> all ids -> all counters again
 *        -> the groups again -> DELETE what no group has listed
 *
 * An object passes from group to group only by a move, and its source goes on
 * listing it until a FORGET, which raises that group's counter.
 */
#include "server/objects/collector.h"

#include <stdlib.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/undo/erasure.h"
#include "cluster/mailgroup/objects/objects_command.h"
#include "node/core/cluster_clock.h"
#include "server/objects/beacon.h"
#include "server/objects/object_query.h"
#include "server/objects/standing.h"
#include "server/objects/wiped.h"

/* Failed deletions in a row. Refusals end a batch, and others the run. */
#define REFUSALS_IN_A_ROW 100
#define FAILURES_IN_A_ROW 3

struct candidate {
	struct object_id id; /* first */
	bool is_listed;
};

struct collector {
	struct bucket_job job;
	struct bucket_report *report;
	const bool *yields;
	struct standing standing;
	struct standing_losses losses;
	struct beacons beacons;
	uint64_t first_move;
	struct wiped_collection run;
	bool is_awaited; /* by an erasure, and nothing that is due has stayed */
	struct group_numbers groups;
	uint64_t *counters; /* one for each of them */
	size_t group_at;
	struct object_query query;

	size_t prefix_at; /* in standing.prefixes */
	struct candidate *candidates;
	size_t count;
	struct object_id after; /* in the current group */
	size_t at;
	size_t left; /* candidates that the deletions have not come to */
	unsigned refusals;
	unsigned failures;
};

static uint32_t current_group(const struct collector *collector)
{
	return collector->groups.at[collector->group_at];
}

static bool must_end(const struct flow *flow)
{
	const struct collector *collector = flow->owner;

	return flow->node->stopping ||
	       (collector->yields && *collector->yields);
}

static enum err read_groups(struct flow *flow, struct store_txn *txn)
{
	struct collector *collector = flow->owner;

	group_numbers_read(&collector->groups, txn);
	mem_free(collector->counters);
	collector->counters =
		mem_zalloc(collector->groups.count, sizeof(uint64_t));
	collector->group_at = 0;
	return ERR_NONE;
}

/* ---- judging a batch ---- */

enum {
	GROUPS,
	ASK_COUNTER,
	NOTE_COUNTER,
	ASK_IDS,
	MARK,
	ASK_AGAIN,
	COMPARE,
	DELETE,
	DELETED
};

static int compare_ids(const void *a, const void *b)
{
	return object_id_cmp(a, b);
}

static struct flow_next list_groups(struct flow *flow)
{
	return flow_read_directory(flow, read_groups, ASK_COUNTER);
}

/* Goes to an id just below the first candidate. */
static void rewind_ids(struct collector *collector)
{
	struct object_id *id = &collector->after;
	size_t i = sizeof(id->random);

	*id = collector->candidates[0].id;
	while (i > 0 && id->random[i - 1] == 0)
		i--;
	if (i > 0)
		id->random[i - 1]--;
	else
		*id = (struct object_id){ 0 };
}

static struct flow_next ask_counter(struct flow *flow)
{
	struct collector *collector = flow->owner;

	if (collector->group_at < collector->groups.count)
		return object_query_list(flow, &collector->query,
					 current_group(collector), NULL, 0,
					 NOTE_COUNTER);
	collector->group_at = 0;
	rewind_ids(collector);
	return flow_go(flow, ASK_IDS);
}

static struct flow_next note_counter(struct flow *flow)
{
	struct collector *collector = flow->owner;

	collector->counters[collector->group_at++] =
		collector->query.totals.forgets;
	return flow_go(flow, ASK_COUNTER);
}

static struct flow_next ask_ids(struct flow *flow)
{
	struct collector *collector = flow->owner;

	if (collector->group_at < collector->groups.count)
		return object_query_list(
			flow, &collector->query, current_group(collector),
			&collector->after, OBJECT_QUERY_ROWS, MARK);
	collector->group_at = 0;
	return flow_go(flow, ASK_AGAIN);
}

static struct flow_next mark(struct flow *flow)
{
	struct collector *collector = flow->owner;
	const struct object_query *page = &collector->query;
	const struct candidate *last =
		&collector->candidates[collector->count - 1];

	for (size_t i = 0; i < page->object_count; i++) {
		struct candidate *found =
			bsearch(&page->objects[i].id, collector->candidates,
				collector->count, sizeof(*found), compare_ids);

		if (found && !(MUTANT("collected_early") &&
			       page->objects[i].live_bodies == 0))
			found->is_listed = true;
		collector->after = page->objects[i].id;
	}
	if (!page->more || object_id_cmp(&collector->after, &last->id) >= 0) {
		collector->group_at++;
		rewind_ids(collector);
	}
	return flow_go(flow, ASK_IDS);
}

static enum err check_directory(struct flow *flow, struct store_txn *txn)
{
	const struct collector *collector = flow->owner;
	struct group_numbers groups = { 0 };
	struct standing standing;
	bool is_same;

	standing_read(flow->node, txn, &standing);
	group_numbers_read(&groups, txn);
	is_same = !standing_refusal(&standing) &&
		  !standing_has_twin(&standing) &&
		  !standing_losses(txn).has_returned &&
		  standing_losses(txn).digest == collector->losses.digest &&
		  standing.prefix == collector->standing.prefix &&
		  groups.count > 0 && groups.count == collector->groups.count &&
		  memcmp(groups.at, collector->groups.at,
			 groups.count * sizeof(*groups.at)) == 0;
	group_numbers_fini(&groups);
	if (standing_may_have_diverged(flow->node, txn,
				       &collector->report->pause))
		return ERR_CANCELLED;
	return is_same ? ERR_NONE : ERR_STALE;
}

static struct flow_next ask_again(struct flow *flow)
{
	struct collector *collector = flow->owner;

	if (collector->group_at < collector->groups.count)
		return object_query_list(flow, &collector->query,
					 current_group(collector), NULL, 0,
					 COMPARE);
	/* So objects that cannot be deleted are not always in the way. */
	collector->at = random_u64(flow->node->random) % collector->count;
	collector->left = collector->count;
	collector->refusals = 0;
	return flow_read_directory(flow, check_directory, DELETE);
}

static struct flow_next compare(struct flow *flow)
{
	struct collector *collector = flow->owner;

	if (collector->counters[collector->group_at++] !=
	    collector->query.totals.forgets) {
		PROBE("objects: a FORGET ends a collection");
		return flow_end(flow, ERR_STALE);
	}
	return flow_go(flow, ASK_AGAIN);
}

static struct flow_next delete_next(struct flow *flow)
{
	struct collector *collector = flow->owner;
	struct object_name name;

	do {
		if (collector->left == 0)
			return flow_end(flow, ERR_NONE);
		collector->left--;
		collector->at = (collector->at + 1) % collector->count;
	} while (collector->candidates[collector->at].is_listed);
	if (must_end(flow) || flow->node->outbound_off)
		return flow_end(flow, ERR_CANCELLED);
	name = object_name_of(&collector->candidates[collector->at].id);
	return bucket_job_request(
		&collector->job,
		&(struct s3_request){ .method = S3_DELETE, .key = name.text },
		DELETED);
}

static struct flow_next deleted(struct flow *flow)
{
	struct collector *collector = flow->owner;

	if (!flow->err) {
		collector->run.is_versioned |=
			collector->job.call.result.is_versioned;
		collector->report->deleted++;
		collector->refusals = 0;
		collector->failures = 0;
		return flow_go(flow, DELETE);
	}
	collector->failures = flow->err == ERR_IO ? collector->failures + 1 : 0;
	if (flow->err == ERR_CLOSED || collector->failures == FAILURES_IN_A_ROW)
		return flow_end(flow, flow->err);
	bucket_report_problem(collector->report,
			      "cannot delete an unused object: %s",
			      collector->job.call.result.why);
	buf_clear(&collector->job.why);
	if (++collector->refusals == REFUSALS_IN_A_ROW)
		return flow_end(flow, ERR_NONE);
	return flow_go(flow, DELETE);
}

static const struct flow_step batch_steps[] = {
	[GROUPS] = { "list the groups", list_groups, THEN(ASK_COUNTER) },
	[ASK_COUNTER] = { "read a counter", ask_counter,
			  THEN(NOTE_COUNTER, ASK_IDS) },
	[NOTE_COUNTER] = { "note it", note_counter, THEN(ASK_COUNTER) },
	[ASK_IDS] = { "read a group's objects", ask_ids,
		      THEN(MARK, ASK_AGAIN) },
	[MARK] = { "mark them", mark, THEN(ASK_IDS) },
	[ASK_AGAIN] = { "read a counter again", ask_again,
			THEN(COMPARE, DELETE) },
	[COMPARE] = { "compare it", compare, THEN(ASK_AGAIN) },
	[DELETE] = { "delete an object", delete_next, THEN(DELETED),
		     WAITS_LONG },
	[DELETED] = { "count it", deleted, THEN(DELETE), TAKES_ERRORS },
};

static const struct flow_table batch_table =
	FLOW_TABLE("deleting unused objects", batch_steps);

/* ---- the whole run ---- */

enum {
	BEGIN,
	FIND_TWIN,
	AWAIT_LOST,
	ASK_TOTALS,
	FORGET,
	FORGOTTEN,
	LIST,
	GATHER,
	JUDGED
};

static enum err read_standing(struct flow *flow, struct store_txn *txn)
{
	struct collector *collector = flow->owner;
	struct standing *standing = &collector->standing;
	struct erasure erasure;

	standing_read(flow->node, txn, standing);
	if (standing_refusal(standing) || standing->prefixes.count == 0)
		return ERR_CANCELLED;
	if (standing_may_have_diverged(flow->node, txn,
				       &collector->report->pause))
		return ERR_CANCELLED;
	if (!standing->reclaims)
		standing->prefixes.count = 1;
	collector->losses = standing_losses(txn);
	collector->first_move = directory_first_open_move(txn);
	collector->is_awaited = erasure_next(txn, 0, true, &erasure);
	collector->run = wiped_collection_get(txn);
	collector->run.began_ms = node_time_ms(flow->node);
	return read_groups(flow, txn);
}

static struct flow_next begin(struct flow *flow)
{
	return flow_read_directory(flow, read_standing, FIND_TWIN);
}

static struct flow_next find_twin(struct flow *flow)
{
	struct collector *collector = flow->owner;

	return beacons_run(flow, &collector->beacons, AWAIT_LOST);
}

static struct flow_next await_lost(struct flow *flow)
{
	struct collector *collector = flow->owner;
	const struct standing_losses *losses = &collector->losses;
	const struct standing_list note = {
		{ losses->digest, node_time_ms(flow->node) }, 2
	};

	if (flow->err)
		return bucket_job_fail(&collector->job, flow->err, "%s",
				       bucket_job_why(&collector->beacons.job));
	if (collector->beacons.foreign.count > 0)
		return flow_end(flow, ERR_CANCELLED);
	if (!standing_awaits_lost(flow->node, losses,
				  &collector->report->pause))
		return flow_go(flow, ASK_TOTALS);
	if (losses->noted_ms > 0)
		return flow_end(flow, ERR_NONE);
	return standing_propose(flow, STANDING_LOSSES, &note, FLOW_DONE);
}

static struct flow_next ask_totals(struct flow *flow)
{
	struct collector *collector = flow->owner;

	if (collector->group_at == collector->groups.count)
		return flow_go(flow, LIST);
	return object_query_list(flow, &collector->query,
				 current_group(collector), NULL, 0, FORGET);
}

static struct flow_next forget(struct flow *flow)
{
	struct collector *collector = flow->owner;
	const struct mailgroup_object_forget command = {
		.grace_ms = standing_grace_ms(),
		.first_move = collector->first_move,
	};

	if (must_end(flow))
		return flow_end(flow, ERR_CANCELLED);
	if (collector->query.totals.objects == 0) {
		collector->group_at++;
		return flow_go(flow, ASK_TOTALS);
	}
	return flow_propose(
		flow, current_group(collector), MAILGROUP_OBJECT_FORGET,
		mailgroup_object_forget_encode(&command, flow_command(flow)),
		FORGOTTEN);
}

static struct flow_next forgotten(struct flow *flow)
{
	struct collector *collector = flow->owner;
	struct mailgroup_object_forget_result result;
	enum err err =
		mailgroup_object_forget_result(flow_result(flow), &result);

	if (!err && result.more)
		return flow_go(flow, FORGET);
	collector->is_awaited &= !err && !result.waits_for_move;
	collector->group_at++;
	return flow_check(flow, err, ASK_TOTALS);
}

static struct flow_next finish(struct flow *flow)
{
	const struct collector *collector = flow->owner;

	if (!collector->is_awaited || collector->report->problem_count > 0)
		return flow_end(flow, ERR_NONE);
	return wiped_collection_put(flow, collector->run, FLOW_DONE);
}

static struct flow_next list(struct flow *flow)
{
	struct collector *collector = flow->owner;
	const struct standing_list *prefixes = &collector->standing.prefixes;

	if (collector->prefix_at == prefixes->count)
		return finish(flow);
	if (must_end(flow))
		return flow_end(flow, ERR_CANCELLED);
	return bucket_job_list_objects(
		&collector->job, prefixes->at[collector->prefix_at], GATHER);
}

static void add_candidates(struct collector *collector,
			   const struct s3_result *result, int64_t now_s)
{
	const uint64_t prefix =
		collector->standing.prefixes.at[collector->prefix_at];

	collector->candidates = mem_realloc(collector->candidates,
					    (collector->count + result->count) *
						    sizeof(struct candidate));
	for (size_t i = 0; i < result->count; i++) {
		const struct s3_entry *entry = &result->entries[i];
		struct candidate candidate = { 0 };

		if (object_name_parse(slice_str(entry->key), &candidate.id) &&
		    candidate.id.owner == prefix &&
		    entry->modified_s <=
			    now_s - (int64_t)(standing_grace_ms() / 1000))
			collector->candidates[collector->count++] = candidate;
	}
}

/* A listing may repeat a key, and each id must have one mark. */
static void sort_candidates(struct collector *collector)
{
	struct candidate *all = collector->candidates;
	size_t count = 1;

	qsort(all, collector->count, sizeof(*all), compare_ids);
	for (size_t i = 1; i < collector->count; i++)
		if (!object_id_eq(&all[i].id, &all[count - 1].id))
			all[count++] = all[i];
	collector->count = count;
}

static struct flow_next gather(struct flow *flow)
{
	struct collector *collector = flow->owner;
	const struct s3_result *result = &collector->job.call.result;

	collector->run.is_versioned |= result->is_versioned;
	add_candidates(collector, result,
		       bucket_job_store_time_s(&collector->job));
	if (bucket_job_has_pages(&collector->job) &&
	    collector->count < COLLECTOR_BATCH_MAX)
		return flow_go(flow, LIST);
	if (collector->count == 0)
		return flow_go(flow, JUDGED);
	sort_candidates(collector);
	return flow_call(flow, &batch_table, JUDGED);
}

static struct flow_next judged(struct flow *flow)
{
	struct collector *collector = flow->owner;

	collector->count = 0;
	collector->prefix_at += !bucket_job_has_pages(&collector->job);
	return flow_go(flow, LIST);
}

static const struct flow_step run_steps[] = {
	[BEGIN] = { "read the directory", begin, THEN(FIND_TWIN) },
	[FIND_TWIN] = { "look for a twin", find_twin, THEN(AWAIT_LOST),
			WAITS_LONG },
	[AWAIT_LOST] = { "note lost nodes", await_lost, THEN(ASK_TOTALS),
			 TAKES_ERRORS },
	[ASK_TOTALS] = { "look at a group", ask_totals, THEN(FORGET, LIST) },
	[FORGET] = { "forget its dead objects", forget,
		     THEN(ASK_TOTALS, FORGOTTEN) },
	[FORGOTTEN] = { "read the result", forgotten,
			THEN(FORGET, ASK_TOTALS) },
	[LIST] = { "list the bucket", list, THEN(GATHER), WAITS_LONG },
	[GATHER] = { "judge its objects", gather, THEN(LIST, JUDGED) },
	[JUDGED] = { "go on", judged, THEN(LIST) },
};

static const struct flow_table run_table =
	FLOW_TABLE("collecting objects", run_steps);

struct flow_next collector_run(struct flow *parent,
			       struct collector **collector_r,
			       struct bucket_report *report, const bool *yields,
			       unsigned next)
{
	struct collector *collector = mem_zalloc(1, sizeof(*collector));

	collector->report = report;
	collector->yields = yields;
	*collector_r = collector;
	return bucket_job_run(parent, &collector->job, collector, &run_table,
			      next);
}

void collector_end(struct collector **collectorp)
{
	struct collector *collector = *collectorp;
	const struct flow *flow = &collector->job.flow;

	MUST(!flow_is_active(flow));
	*collectorp = NULL;
	/* After ERR_STALE, the next run sees the groups as they are now. */
	if (flow->err && flow->err != ERR_CANCELLED && flow->err != ERR_STALE &&
	    !flow->node->stopping)
		bucket_report_problem(collector->report,
				      "cannot delete unused objects: %s",
				      bucket_job_why(&collector->job));
	bucket_job_fini(&collector->job);
	beacons_fini(&collector->beacons);
	group_numbers_fini(&collector->groups);
	object_query_fini(&collector->query);
	mem_free(collector->counters);
	mem_free(collector->candidates);
	mem_free(collector);
}

/*
 * The flow of listing_check.h. For each batch of each prefix:
 *
 *   LIST -> each group's objects in that range -> read those that differ
 */
#include "server/objects/listing_check.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"

struct listed_object {
	struct object_id id; /* first */
	uint64_t size;
	bool is_archived;
	bool is_expected; /* a group lists it, or it awaits the collector */
};

enum {
	BEGIN,
	LIST,
	GATHER,
	ASK,
	ANSWERED,
	MATCH,
	INSPECTED,
	END_BATCH
};

static int compare_ids(const void *a, const void *b)
{
	return object_id_cmp(a, b);
}

static enum err read_directory(struct flow *flow, struct store_txn *txn)
{
	struct listing_check *check = flow->owner;

	standing_read(flow->node, txn, &check->standing);
	group_numbers_read(&check->groups, txn);
	return ERR_NONE;
}

static void forget_batch(struct listing_check *check)
{
	mem_free(check->batch);
	check->batch = NULL;
	check->count = 0;
}

static struct flow_next begin(struct flow *flow)
{
	struct listing_check *check = flow->owner;

	check->result = (struct listing_check_result){ 0 };
	check->prefix_at = 0;
	check->group_err = ERR_NONE;
	forget_batch(check);
	return flow_read_directory(flow, read_directory, LIST);
}

static struct flow_next finish(struct flow *flow)
{
	const struct listing_check *check = flow->owner;
	const struct listing_check_result *result = &check->result;

	if (!check->group_err || result->archived > 0)
		flow->node->objects->archived = result->archived;
	if (!check->group_err && result->unknown > 0)
		LOG_WARN("objects: no mail group lists %" PRIu64 " recent "
			 "object(s) in the bucket; a clone may write there, or "
			 "tables were put back",
			 result->unknown);
	return flow_end(flow, check->group_err);
}

static struct flow_next list(struct flow *flow)
{
	struct listing_check *check = flow->owner;
	const struct standing_list *prefixes = &check->standing.prefixes;

	if (check->prefix_at == prefixes->count)
		return finish(flow);
	if (!bucket_job_has_pages(&check->job))
		check->low = (struct object_id){
			.owner = prefixes->at[check->prefix_at]
		};
	return bucket_job_list_objects(&check->job, check->low.owner, GATHER);
}

static void add_entries(struct listing_check *check)
{
	const struct s3_result *result = &check->job.call.result;
	const int64_t old_s = bucket_job_store_time_s(&check->job) -
			      (int64_t)(standing_grace_ms() / 1000);

	check->batch =
		mem_realloc(check->batch, (check->count + result->count + 1) *
						  sizeof(struct listed_object));
	for (size_t i = 0; i < result->count; i++) {
		const struct s3_entry *entry = &result->entries[i];
		struct listed_object object = {
			.size = entry->size,
			.is_archived = entry->is_archived,
			/* Former prefixes are shared with the original. */
			.is_expected =
				entry->modified_s <= old_s ||
				check->low.owner != check->standing.prefix,
		};

		if (object_name_parse(slice_str(entry->key), &object.id) &&
		    object.id.owner == check->low.owner &&
		    object_id_cmp(&object.id, &check->low) > 0)
			check->batch[check->count++] = object;
	}
}

static struct flow_next gather(struct flow *flow)
{
	struct listing_check *check = flow->owner;
	const bool has_pages = bucket_job_has_pages(&check->job);

	add_entries(check);
	if (has_pages &&
	    check->count < TUNED(objects_batch, LISTING_CHECK_BATCH_MAX))
		return flow_go(flow, LIST);
	qsort(check->batch, check->count, sizeof(*check->batch), compare_ids);
	check->high = check->after = check->low;
	memset(check->high.random, 0xff, OBJECT_RANDOM_SIZE);
	if (has_pages)
		check->high = check->batch[check->count - 1].id;
	check->group_at = 0;
	return flow_go(flow, ASK);
}

static struct flow_next ask(struct flow *flow)
{
	struct listing_check *check = flow->owner;

	if (flow->node->stopping)
		return flow_end(flow, ERR_CANCELLED);
	if (check->group_at == check->groups.count)
		return flow_go(flow, END_BATCH);
	check->at = 0;
	return object_query_list(flow, &check->rows,
				 check->groups.at[check->group_at],
				 &check->after, OBJECT_QUERY_ROWS, ANSWERED);
}

static struct flow_next next_group(struct flow *flow)
{
	struct listing_check *check = flow->owner;

	check->group_at++;
	check->after = check->low;
	return flow_go(flow, ASK);
}

static struct flow_next answered(struct flow *flow)
{
	struct listing_check *check = flow->owner;

	if (!flow->err)
		return flow_go(flow, MATCH);
	check->group_err = flow->err;
	return next_group(flow);
}

/* False: it is in use, and the listing lacks it or has another size. */
static bool agrees(struct listing_check *check,
		   const struct mailgroup_object *object)
{
	struct listed_object *listed =
		bsearch(&object->id, check->batch, check->count,
			sizeof(*listed), compare_ids);

	if (listed)
		listed->is_expected = true;
	if (object->live_bodies == 0)
		return true;
	check->result.live_bytes += object->live_bytes;
	if (listed && listed->is_archived)
		check->result.archived++;
	return listed && (listed->is_archived || listed->size == object->size);
}

static struct flow_next match(struct flow *flow)
{
	struct listing_check *check = flow->owner;
	struct object_inspection *inspection = &check->inspection;
	const struct object_query *rows = &check->rows;

	while (check->at < rows->object_count) {
		const struct mailgroup_object *object =
			&rows->objects[check->at++];

		if (object_id_cmp(&object->id, &check->high) > 0)
			return next_group(flow);
		check->after = object->id;
		if (agrees(check, object))
			continue;
		/* The node's list is full, and says enough. */
		if (check->result.lost >= OBJECTS_LOST_MAX) {
			check->result.lost++;
			continue;
		}
		inspection->group = check->groups.at[check->group_at];
		inspection->object = *object;
		return object_inspection_run(flow, inspection, INSPECTED);
	}
	return rows->more ? flow_go(flow, ASK) : next_group(flow);
}

static struct flow_next inspected(struct flow *flow)
{
	struct listing_check *check = flow->owner;
	struct object_inspection *inspection = &check->inspection;

	if (flow->err)
		return bucket_job_fail(&check->job, flow->err, "%s",
				       bucket_job_why(&inspection->job));
	check->result.lost += slice_set_count(&inspection->lost) > 0;
	return flow_go(flow, MATCH);
}

static struct flow_next end_batch(struct flow *flow)
{
	struct listing_check *check = flow->owner;

	for (size_t i = 0; i < check->count; i++)
		check->result.unknown += !check->batch[i].is_expected;
	forget_batch(check);
	check->low = check->high;
	check->prefix_at += !bucket_job_has_pages(&check->job);
	return flow_go(flow, LIST);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "read the directory", begin, THEN(LIST) },
	[LIST] = { "list the bucket", list, THEN(GATHER), WAITS_LONG },
	[GATHER] = { "note its objects", gather, THEN(LIST, ASK) },
	[ASK] = { "read a group's objects", ask, THEN(ANSWERED, END_BATCH) },
	[ANSWERED] = { "pass over a failed group", answered, THEN(MATCH, ASK),
		       TAKES_ERRORS },
	[MATCH] = { "read one that differs", match, THEN(INSPECTED, ASK),
		    WAITS_LONG },
	[INSPECTED] = { "count it", inspected, THEN(MATCH), TAKES_ERRORS },
	[END_BATCH] = { "count the others", end_batch, THEN(LIST) },
};

static const struct flow_table table =
	FLOW_TABLE("comparing the bucket with the tables", steps);

struct flow_next listing_check_run(struct flow *parent,
				   struct listing_check *check, unsigned next)
{
	return bucket_job_run(parent, &check->job, check, &table, next);
}

void listing_check_fini(struct listing_check *check)
{
	forget_batch(check);
	group_numbers_fini(&check->groups);
	object_query_fini(&check->rows);
	object_inspection_fini(&check->inspection);
	bucket_job_fini(&check->job);
}

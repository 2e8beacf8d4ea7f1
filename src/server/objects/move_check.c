/*
 * The flow of move_check.h:
 *
 *   ASK both groups -> read the target's objects -> RECALL what it may lack
 *                                                '- failed: read the source's
 *                                                   objects, and RECALL again
 *
 * A body that is local in the target is recalled unread: as in any move, only
 * a replica that lacks it fetches it. Objects are read from the store, because
 * the cache may have the body from the other object.
 */
#include "server/objects/move_check.h"

#include <stdlib.h>

#include "base/log.h"
#include "base/mem.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "server/objects/body_recall.h"
#include "server/objects/bucket_check.h"
#include "server/objects/download.h"

#define RECALL_BYTES (16u << 20) /* of one command, as in a move's batch */

struct record {
	struct mailgroup_place place;
	uint64_t key;
	uint64_t body_size;
	bool is_current; /* the source still has this place */
};

struct move_check {
	struct flow flow;
	struct flow *parent;
	const struct directory_move *move;
	const bool *stopped;
	struct buf why;

	/* Of the source: the bodies of which the target may have no good one.
	 */
	struct record doubts[MAILGROUP_ROWS_MAX];
	size_t doubt_count;
	bool has_read_source;

	/* What is being read from the store. */
	uint32_t group;
	struct record records[MAILGROUP_ROWS_MAX];
	size_t record_count;
	size_t record_at;

	struct sha256 hashes[MAILGROUP_ROWS_MAX];
	struct mailgroup_place places[MAILGROUP_ROWS_MAX];
	struct object_query query;
	struct object_download download;
	struct bucket_check bucket;
	struct body_recall recall;
};

/* NULL: there is no doubt about this body. */
static struct record *find_doubt(struct move_check *check,
				 const struct sha256 *hash)
{
	for (size_t i = 0; i < check->doubt_count; i++)
		if (sha256_eq(&check->doubts[i].place.hash, hash))
			return &check->doubts[i];
	return NULL;
}

static void end_doubt(struct move_check *check, const struct sha256 *hash)
{
	struct record *doubt = find_doubt(check, hash);

	if (doubt)
		*doubt = check->doubts[--check->doubt_count];
}

static struct flow_next fail(struct flow *flow, const char *why)
{
	struct move_check *check = flow->owner;

	buf_add_str(&check->why, why);
	return flow_end(flow, ERR_UNAVAILABLE);
}

/* ---- reading `records` ---- */

enum {
	SORT,
	DOWNLOAD,
	DOWNLOADED
};

static int compare_records(const void *a, const void *b)
{
	const struct mailgroup_place *x = &((const struct record *)a)->place;
	const struct mailgroup_place *y = &((const struct record *)b)->place;
	const int order = object_id_cmp(&x->object, &y->object);

	return order ? order
		     : (x->offset > y->offset) - (x->offset < y->offset);
}

static struct flow_next sort(struct flow *flow)
{
	struct move_check *check = flow->owner;

	if (check->record_count > 0 && !flow->node->objects)
		return fail(flow, "this node lacks the setting `objects`");
	qsort(check->records, check->record_count, sizeof(*check->records),
	      compare_records);
	check->record_at = 0;
	return flow_go(flow, DOWNLOAD);
}

static struct flow_next download_next(struct flow *flow)
{
	struct move_check *check = flow->owner;
	struct object_download *download = &check->download;
	const struct record *next = &check->records[check->record_at];

	if (check->record_at == check->record_count)
		return flow_end(flow, ERR_NONE);
	if (*check->stopped)
		return flow_end(flow, ERR_CANCELLED);
	download->id = next->place.object;
	download->key = next->key;
	/* The target's is better replaced than trusted unread. */
	download->is_key_lost = !check->has_read_source;
	download->records = check->places;
	download->count = 0;
	while (check->record_at < check->record_count &&
	       object_id_eq(&next->place.object, &download->id)) {
		check->places[download->count++] = next++->place;
		check->record_at++;
	}
	return object_download_run(flow, download, DOWNLOADED);
}

static bool is_lost(const struct object_download *download,
		    const struct sha256 *hash)
{
	for (size_t at = 0; at < download->lost.len; at += SHA256_SIZE)
		if (slice_eq(slice_of(download->lost.data + at, SHA256_SIZE),
			     sha256_slice(hash)))
			return true;
	return false;
}

/* Nothing needs to be brought if the target's is good, or the source's lost. */
static struct flow_next downloaded(struct flow *flow)
{
	struct move_check *check = flow->owner;
	struct object_download *download = &check->download;

	if (flow->err)
		return fail(flow, bucket_job_why(&download->job));
	for (size_t i = 0; i < download->count; i++)
		if (is_lost(download, &check->places[i].hash) ==
		    check->has_read_source)
			end_doubt(check, &check->places[i].hash);
	if (download->loss && download->loss != ERR_DENIED)
		objects_note_lost(flow->node->objects,
				  &(struct objects_lost){ check->group,
							  download->id,
							  download->loss });
	return flow_go(flow, DOWNLOAD);
}

static const struct flow_step read_steps[] = {
	[SORT] = { "sort the records", sort, THEN(DOWNLOAD) },
	[DOWNLOAD] = { "read an object", download_next, THEN(DOWNLOADED),
		       WAITS_LONG },
	[DOWNLOADED] = { "judge it", downloaded, THEN(DOWNLOAD), TAKES_ERRORS },
};

static const struct flow_table read_table =
	FLOW_TABLE("reading moved bodies", read_steps);

/* ---- the check ---- */

enum {
	ASK_SOURCE,
	ASK_TARGET,
	READ_TARGET,
	RECALL,
	RECALLED,
	READ_SOURCE
};

/* It may have replaced a lost record since the batch was read. */
static struct flow_next ask_source(struct flow *flow)
{
	struct move_check *check = flow->owner;

	for (size_t i = 0; i < check->doubt_count; i++)
		check->hashes[i] = check->doubts[i].place.hash;
	return object_query_places(flow, &check->query, check->move->source,
				   check->hashes, check->doubt_count,
				   ASK_TARGET);
}

static struct flow_next ask_target(struct flow *flow)
{
	struct move_check *check = flow->owner;

	for (size_t i = 0; i < check->query.record_count; i++) {
		const struct record now = { .place = check->query.records[i] };
		struct record *sent = find_doubt(check, &now.place.hash);

		if (sent)
			sent->is_current = compare_records(sent, &now) == 0;
	}
	return object_query_places(flow, &check->query, check->move->target,
				   check->hashes, check->doubt_count,
				   READ_TARGET);
}

static struct flow_next read_target(struct flow *flow)
{
	struct move_check *check = flow->owner;
	const struct object_query *found = &check->query;

	if (found->object_count != found->record_count)
		return flow_end(flow, ERR_SYNTAX);
	for (size_t i = 0; i < found->record_count && i < MAILGROUP_ROWS_MAX;
	     i++) {
		const struct record own = { .place = found->records[i],
					    .key = found->objects[i].key };
		const struct record *sent = find_doubt(check, &own.place.hash);

		if (sent && sent->is_current &&
		    compare_records(sent, &own) == 0)
			end_doubt(check, &own.place.hash);
		else
			check->records[check->record_count++] = own;
	}
	check->group = check->move->target;
	return flow_call(flow, &read_table, RECALL);
}

/* Takes the last ones. */
static struct flow_next recall(struct flow *flow)
{
	struct move_check *check = flow->owner;
	uint64_t bytes = 0;
	size_t count = 0;

	if (check->doubt_count == 0)
		return flow_end(flow, ERR_NONE);
	if (*check->stopped)
		return flow_end(flow, ERR_CANCELLED);
	while (count < check->doubt_count && bytes < RECALL_BYTES) {
		const struct record *doubt =
			&check->doubts[check->doubt_count - 1 - count];

		check->hashes[count++] = doubt->place.hash;
		bytes += doubt->body_size;
	}
	check->recall = (struct body_recall){
		.group = check->move->target,
		.source = check->move->source,
		.hashes = check->hashes,
		.count = count,
		.skips_witness = !directory_move_is_partial(check->move),
	};
	return body_recall_run(flow, &check->recall, RECALLED);
}

static struct flow_next recalled(struct flow *flow)
{
	struct move_check *check = flow->owner;

	if (!flow->err) {
		check->doubt_count -= check->recall.count;
		return flow_go(flow, RECALL);
	}
	if (check->has_read_source || flow->err == ERR_FULL ||
	    !flow->node->objects)
		return flow_end(flow, flow->err);
	/* In a wrong bucket, the source's objects would only seem lost. */
	return bucket_check_run(flow, &check->bucket, READ_SOURCE);
}

static struct flow_next read_source(struct flow *flow)
{
	struct move_check *check = flow->owner;

	if (flow->err)
		return fail(flow, bucket_job_why(&check->bucket.job));
	check->has_read_source = true;
	check->group = check->move->source;
	check->record_count = check->doubt_count;
	memcpy(check->records, check->doubts,
	       check->doubt_count * sizeof(*check->doubts));
	return flow_call(flow, &read_table, RECALL);
}

static const struct flow_step steps[] = {
	[ASK_SOURCE] = { "ask for the source's places", ask_source,
			 THEN(ASK_TARGET) },
	[ASK_TARGET] = { "ask for the target's places", ask_target,
			 THEN(READ_TARGET) },
	[READ_TARGET] = { "read those that differ", read_target, THEN(RECALL) },
	[RECALL] = { "bring the doubtful bodies", recall, THEN(RECALLED),
		     WAITS_LONG },
	[RECALLED] = { "see what has failed", recalled,
		       THEN(RECALL, READ_SOURCE), TAKES_ERRORS, WAITS_LONG },
	[READ_SOURCE] = { "read the source's objects", read_source,
			  THEN(RECALL), TAKES_ERRORS },
};

static const struct flow_table table =
	FLOW_TABLE("checking the places of a move", steps);

static void ended(struct flow *flow)
{
	struct move_check *check = flow->owner;
	struct flow *parent = check->parent;
	const enum err err = flow->err;

	if (err && !*check->stopped)
		LOG_WARN("the move of %s %s waits: cannot check old mail that "
			 "group %u has already: %s",
			 directory_move_noun(check->move), check->move->user,
			 check->move->target,
			 check->why.len > 0 ? buf_cstr(&check->why)
					    : err_text(err));
	buf_fini(&check->why);
	object_query_fini(&check->query);
	object_download_fini(&check->download);
	bucket_check_fini(&check->bucket);
	mem_free(check);
	flow_resume(parent, err && err != ERR_FULL ? ERR_UNAVAILABLE : err);
}

void move_check_start(struct flow *parent, const struct directory_move *move,
		      struct slice items, const bool *stopped)
{
	struct move_check *check = mem_zalloc(1, sizeof(*check));
	struct mailgroup_item item;

	check->parent = parent;
	check->move = move;
	check->stopped = stopped;
	while (check->doubt_count < MAILGROUP_ROWS_MAX &&
	       mailgroup_item_next(&items, &item))
		if (item.kind == MAILGROUP_ITEM_PLACED &&
		    !find_doubt(check, &item.place.hash))
			check->doubts[check->doubt_count++] = (struct record){
				.place = item.place,
				.key = item.object.key,
				.body_size = item.fixed.size,
			};
	flow_init(&check->flow, parent->node, parent->loop, check);
	flow_start(&check->flow, &table, ended);
}

/*
 * A copy is a round of compaction without sources: it moves bodies, and removes
 * no file. The chosen segments become thin by that, and an ordinary compaction
 * then saves their holds and whatever else still lives in them.
 */
#include "store/bodies/cold/body_gather.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "base/mem.h"
#include "store/bodies/cold/body_batch.h"
#include "store/bodies/body_bulk.h"
#include "store/bodies/body_impl.h"
#include "store/bodies/cold/body_list.h"
#include "store/bodies/cold/body_runs.h"

#define ROUND_BODIES 65536
#define LIST_SLICE 512   /* surveyed bodies of one task */
#define COPY_SLICE 64    /* bodies of one task, and reads in flight */
#define RECLAIM_SLICE 16 /* segments */

struct listed_body {
	struct sha256 hash;
	struct body_place place;
};

struct body_gather {
	struct body_store *store;
	struct executor *home;
	body_gather_done *done;
	void *arg;
	bool is_wide;
	struct body_runs *runs;
	struct body_list *surveyed;
	bool has_sealed;

	/* This batch. */
	struct body_runs_choice choice;
	uint64_t passed;  /* of the surveyed bodies */
	size_t reclaimed; /* of the chosen segments */
	uint64_t bodies;
	uint64_t bytes;

	/* This round. */
	struct buf list; /* struct listed_body */
	uint64_t listed_bytes;
	size_t copied; /* of the list */
	enum err err;
	struct task task;
};

static size_t listed_count(const struct body_gather *gather)
{
	return gather->list.len / sizeof(struct listed_body);
}

static size_t source_count(const struct body_gather *gather)
{
	return gather->choice.segments.len / sizeof(uint64_t);
}

struct body_gather *body_gather_new(struct body_store *store, bool is_wide,
				    struct executor *home,
				    body_gather_done *done, void *arg)
{
	struct body_gather *gather = mem_zalloc(1, sizeof(*gather));

	gather->store = store;
	gather->home = home;
	gather->done = done;
	gather->arg = arg;
	gather->is_wide = is_wide;
	gather->runs = body_runs_new();
	gather->surveyed = body_list_new(store->index_path);
	return gather;
}

void body_gather_free(struct body_gather **gatherp)
{
	struct body_gather *gather = *gatherp;

	*gatherp = NULL;
	if (!gather)
		return;
	body_list_free(&gather->surveyed);
	body_runs_free(&gather->runs);
	buf_fini(&gather->choice.segments);
	buf_fini(&gather->list);
	mem_free(gather);
}

struct body_gather_status body_gather_status(const struct body_gather *gather)
{
	return (struct body_gather_status){
		.bodies = gather->bodies,
		.bytes = gather->bytes,
		.has_more = gather->choice.is_cut && source_count(gather) > 0,
		.is_full =
			listed_count(gather) >= ROUND_BODIES ||
			gather->listed_bytes >= gather->store->segment_size / 2,
		.has_sources = gather->reclaimed < source_count(gather),
	};
}

/* ---- listing ---- */

static uint64_t least_bytes(void)
{
	return TUNED(gather_min, BODY_GATHER_MIN);
}

enum err body_gather_check(struct body_store *store)
{
	struct body_stats stats;

	body_store_get_stats(store, &stats);
	if (!body_packs(store) || stats.live_octets < least_bytes())
		return ERR_CANCELLED;
	if (body_space_is_short(store) ||
	    stats.bodies * sizeof(struct body_list_entry) >=
		    body_space_room(store) / 2)
		return ERR_FULL;
	return ERR_NONE;
}

/* A large body has a file of its own, and an old record is converted first. */
static bool locate_packed(const struct body_gather *gather,
			  const struct sha256 *hash, struct body_place *place_r)
{
	if (gather->is_wide)
		body_index_read_around(gather->store, hash);
	return body_locate(gather->store, hash, place_r) == ERR_NONE &&
	       place_r->codec == BODY_CODEC_PACKED;
}

void body_gather_survey(struct body_gather *gather, const struct sha256 *hash,
			bool starts_mailbox)
{
	struct body_place place;

	if (starts_mailbox)
		body_runs_next_mailbox(gather->runs);
	if (!locate_packed(gather, hash, &place))
		return;
	body_runs_add(gather->runs, place.segment, place.offset,
		      body_place_size(&place));
	body_list_add(gather->surveyed,
		      &(struct body_list_entry){ *hash, place.segment });
}

static bool is_chosen(const struct body_gather *gather, uint64_t segment)
{
	return source_count(gather) > 0 &&
	       bsearch(&segment, gather->choice.segments.data,
		       source_count(gather), sizeof(segment), compare_u64);
}

/*
 * The copy must leave the segment thin, or its space would not be freed. This
 * spares an old segment from which a user has moved a few messages.
 */
static bool is_candidate(void *arg, uint64_t segment, uint64_t bytes)
{
	const struct body_gather *gather = arg;
	struct body_segment_row row;
	struct store_txn *txn;
	bool found;

	if (is_chosen(gather, segment) || /* by the last batch */
	    atomic_load(&gather->store->index_absent) ||
	    store_read_begin(gather->store->index, &txn) != ERR_NONE)
		return false;
	found = body_index_segment(txn, segment, &row);
	store_end(&txn);
	return found && bytes * 2 > row.live;
}

void body_gather_choose(struct body_gather *gather)
{
	uint64_t budget = body_space_room(gather->store) / 2;

	if (budget > TUNED(gather_max, BODY_GATHER_MAX))
		budget = TUNED(gather_max, BODY_GATHER_MAX);
	body_runs_filter(gather->runs, is_candidate, gather);
	buf_fini(&gather->choice.segments);
	gather->choice = body_runs_choose(gather->runs, budget);
	if (gather->choice.bytes < least_bytes())
		buf_clear(&gather->choice.segments);
	gather->passed = 0;
	gather->reclaimed = 0;
	gather->bodies = 0;
	gather->bytes = 0;
}

/* The body may have moved or gone since the survey. */
static void list_body(struct body_gather *gather,
		      const struct body_list_entry *entry)
{
	struct listed_body body = { .hash = entry->hash };

	if (!is_chosen(gather, entry->segment) ||
	    !locate_packed(gather, &entry->hash, &body.place) ||
	    body.place.segment != entry->segment)
		return;
	buf_add(&gather->list, &body, sizeof(body));
	gather->listed_bytes += body_place_size(&body.place);
}

enum err body_gather_list(struct body_gather *gather, bool *more_r)
{
	struct body_list_entry entries[LIST_SLICE];
	size_t count;
	enum err err = body_list_read(gather->surveyed, gather->passed, entries,
				      LIST_SLICE, &count);

	for (size_t i = 0; i < count && !body_gather_status(gather).is_full;
	     i++, gather->passed++)
		list_body(gather, &entries[i]);
	*more_r = count > 0;
	return err;
}

/* ---- steps in the background ---- */

static void answer_run(struct task *task)
{
	struct body_gather *gather =
		container_of(task, struct body_gather, task);

	gather->done(gather->arg, gather->err);
}

static void step_end(void *arg, enum err err, uint64_t freed unused_arg)
{
	struct body_gather *gather = arg;
	struct body_store *store = gather->store;

	if (err == ERR_NONE)
		gather->bytes += gather->listed_bytes;
	gather->err = err;
	buf_clear(&gather->list);
	gather->listed_bytes = 0;
	gather->copied = 0;
	task_post(gather->home, &gather->task, answer_run);
	body_background_end(store);
}

static struct body_want listed_want(const void *arg, size_t index)
{
	const struct listed_body *body =
		(const struct listed_body *)arg + index;

	return (struct body_want){ .hash = body->hash,
				   .len = body->place.length };
}

static enum err copy_slice(void *arg, struct body_compact *compact,
			   bool *more_r)
{
	struct body_gather *gather = arg;
	const struct listed_body *list = (const void *)gather->list.data;
	size_t left = listed_count(gather) - gather->copied;
	size_t count = left < COPY_SLICE ? left : COPY_SLICE;
	struct body_batch batch;
	struct buf frame = { 0 };
	enum err err = ERR_NONE;

	list += gather->copied;
	batch = body_batch_of(gather->store, listed_want, list, count);
	for (size_t i = 0; i < count && err == ERR_NONE; i++) {
		size_t length;

		if (!body_read_frame(gather->store, &list[i].hash, &frame,
				     &length) &&
		    length == list[i].place.length) {
			err = body_compact_add(compact, &list[i].hash,
					       &list[i].place,
					       buf_slice(&frame));
			gather->bodies++;
		}
		body_batch_note(&batch, i);
	}
	buf_fini(&frame);
	gather->copied += count;
	*more_r = count < left;
	return err;
}

static void copy_run(struct task *task)
{
	struct body_gather *gather =
		container_of(task, struct body_gather, task);
	struct body_store *store = gather->store;
	enum err err = body_store_refusal(store);

	if (err == ERR_NONE && body_space_is_short(store))
		err = ERR_FULL;
	if (err != ERR_NONE || listed_count(gather) == 0)
		step_end(gather, err, 0);
	else
		body_compact_fed(store, copy_slice, step_end, gather);
}

/* On the writer. Only a closed segment can be compacted. */
static void seal_run(struct task *task)
{
	struct body_gather *gather =
		container_of(task, struct body_gather, task);

	body_writer_release_all(gather->store);
	task_post(&gather->store->serial.executor, task, copy_run);
}

void body_gather_copy(struct body_gather *gather)
{
	struct body_store *store = gather->store;
	bool has_sealed = gather->has_sealed;

	gather->has_sealed = true;
	body_background_begin(store);
	if (has_sealed)
		task_post(&store->serial.executor, &gather->task, copy_run);
	else
		task_post(store->writer, &gather->task, seal_run);
}

static void reclaim_run(struct task *task)
{
	struct body_gather *gather =
		container_of(task, struct body_gather, task);
	const uint64_t *sources = (const void *)gather->choice.segments.data;
	size_t left = source_count(gather) - gather->reclaimed;
	const struct body_compact_scope scope = {
		.segments = sources + gather->reclaimed,
		.count = left < RECLAIM_SLICE ? left : RECLAIM_SLICE,
		.from = UINT64_MAX,
	};
	enum err err = body_store_refusal(gather->store);

	gather->reclaimed += scope.count;
	if (err == ERR_NONE)
		err = body_index_flush(gather->store);
	if (err == ERR_NONE)
		body_compact_within(gather->store, &scope, step_end, gather);
	else
		step_end(gather, err, 0);
}

void body_gather_reclaim(struct body_gather *gather)
{
	MUST(body_gather_status(gather).has_sources);
	body_background_begin(gather->store);
	task_post(&gather->store->serial.executor, &gather->task, reclaim_run);
}

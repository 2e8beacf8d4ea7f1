/*
 * A request has two rounds, each with all its reads in flight: the leaves of
 * the index, and then the records.
 */
#include "store/bodies/cold/body_batch.h"

#include <stdlib.h>

#include "base/fault.h"
#include "base/mem.h"
#include "store/bodies/body_impl.h"
#include "store/bodies/body_stream.h"
#include "store/tables/read_ahead.h"

_Static_assert(BODY_BATCH_AHEAD_MAX <= STORE_AHEAD_KEYS_MAX, "one round");

/* Bodies are scattered if so many have missed, and one of so many. */
#define MISSES_MIN 2
#define SHORT_RUN 16

#define FILES_AT_ONCE 16 /* descriptors that a request keeps open */

struct span {
	uint64_t segment;
	uint64_t from;
	uint64_t to;
};

struct request {
	struct body_store *store;
	struct body_want wants[BODY_BATCH_AHEAD_MAX];
	size_t want_count;
	struct span spans[2 * BODY_BATCH_AHEAD_MAX];
	size_t span_count;
	struct disk_extent extents[2 * BODY_BATCH_AHEAD_MAX];
};

void body_store_set_advice(struct body_store *store, struct disk_advice *advice)
{
	store->files.advice = advice;
	if (advice && !store->hints)
		store->hints = body_hints_new();
}

uint64_t body_store_waits(struct body_store *store)
{
	struct disk_advice *advice = store->files.advice;

	return advice ? advice->waits(advice) : 0;
}

/* ---- the index ---- */

static bool index_begin(struct body_store *store, struct store_txn **txn_r)
{
	return store->files.advice && !atomic_load(&store->index_absent) &&
	       store_read_begin(store->index, txn_r) == ERR_NONE;
}

void body_index_read_around(struct body_store *store, const struct sha256 *hash)
{
	struct store_txn *txn;

	if (!store->files.advice || atomic_load(&store->index_absent) ||
	    !store_probe_is_due(store->index) || !index_begin(store, &txn))
		return;
	store_read_around(txn, BODY_TABLE_BODY, sha256_slice(hash));
	store_end(&txn);
}

static void request_rows(const struct request *request)
{
	struct slice keys[BODY_BATCH_AHEAD_MAX];
	struct store_txn *txn;

	if (!index_begin(request->store, &txn))
		return;
	for (size_t i = 0; i < request->want_count; i++)
		keys[i] = sha256_slice(&request->wants[i].hash);
	store_expect_keys(txn, BODY_TABLE_BODY, keys, request->want_count);
	store_end(&txn);
}

/* ---- the records ---- */

static void span_add(struct request *request, const struct body_place *place,
		     uint64_t from, uint64_t to)
{
	request->spans[request->span_count++] =
		(struct span){ place->segment, place->offset + from,
			       place->offset + to };
}

/* About where a frame is stored, if all are compressed alike. */
static uint64_t stored_at(const struct body_place *place, uint64_t frame)
{
	uint64_t offset = frame * BODY_CHUNK;

	return offset < place->length ? offset * place->stored / place->length
				      : place->stored;
}

/* Of a large body: the frames, and the end with their table and checksums. */
static void spans_add(struct request *request, const struct body_want *want,
		      const struct body_place *place)
{
	uint64_t size = body_place_size(place);
	uint64_t table = body_frames_table_size(place->length);
	uint64_t len = want->len < BODY_BATCH_AHEAD_BYTES_MAX
			       ? want->len
			       : BODY_BATCH_AHEAD_BYTES_MAX;
	uint64_t from;
	uint64_t to;

	if (place->length <= BODY_CHUNK) {
		span_add(request, place, 0, size);
		return;
	}
	if (want->offset >= place->length)
		return;
	from = stored_at(place, want->offset / BODY_CHUNK);
	to = stored_at(place,
		       (want->offset + len + BODY_CHUNK - 1) / BODY_CHUNK);
	span_add(request, place, from / BODY_BLOCK * BODY_BLOCK,
		 BODY_HEADER_SIZE + (to / BODY_BLOCK + 1) * BODY_BLOCK);
	from = place->stored > table ? place->stored - table : 0;
	span_add(request, place, from / BODY_BLOCK * BODY_BLOCK, size);
}

static int span_order(const void *left, const void *right)
{
	const struct span *a = left;
	const struct span *b = right;

	if (a->segment != b->segment)
		return a->segment < b->segment ? -1 : 1;
	return (a->from > b->from) - (a->from < b->from);
}

static void spans_merge(struct request *request)
{
	struct span *spans = request->spans;
	size_t count = 0;

	qsort(spans, request->span_count, sizeof(*spans), span_order);
	for (size_t i = 0; i < request->span_count; i++) {
		struct span *last = count > 0 ? &spans[count - 1] : NULL;

		if (!last || last->segment != spans[i].segment ||
		    last->to + BODY_NEAR < spans[i].from)
			spans[count++] = spans[i];
		else if (last->to < spans[i].to)
			last->to = spans[i].to;
	}
	request->span_count = count;
}

/* Those of the next few files. Returns the first span that is left. */
static size_t request_spans(struct request *request, size_t next)
{
	struct body_files *files = &request->store->files;
	struct body_file *open[FILES_AT_ONCE];
	size_t file_count = 0;
	size_t count = 0;

	for (; next < request->span_count; next++) {
		const struct span *span = &request->spans[next];

		if (file_count == 0 ||
		    open[file_count - 1]->segment != span->segment) {
			if (file_count == FILES_AT_ONCE)
				break;
			if (body_files_get(files, span->segment,
					   &open[file_count]))
				continue;
			file_count++;
		}
		request->extents[count++] =
			(struct disk_extent){ open[file_count - 1]->fd,
					      span->from,
					      span->to - span->from };
	}
	if (count > 0)
		files->advice->prefetch(files->advice, request->extents, count);
	while (file_count > 0)
		body_files_put(files, open[--file_count]);
	return next;
}

/* Requests wants from `next` on. Returns the first that is left. */
static size_t request_from(const struct body_batch *batch, size_t next,
			   bool only_large)
{
	struct request *request = mem_zalloc(1, sizeof(*request));
	uint64_t bytes = 0;

	request->store = batch->store;
	for (; next < batch->count && bytes < BODY_BATCH_AHEAD_BYTES_MAX &&
	       request->want_count < BODY_BATCH_AHEAD_MAX;
	     next++) {
		struct body_want want = batch->want_at(batch->arg, next);

		if (only_large && !want.is_large)
			continue;
		request->wants[request->want_count++] = want;
		bytes += want.len;
	}
	request_rows(request);
	for (size_t i = 0; i < request->want_count; i++) {
		struct body_place place;

		if (!body_locate(batch->store, &request->wants[i].hash, &place))
			spans_add(request, &request->wants[i], &place);
	}
	spans_merge(request);
	for (size_t i = 0; i < request->span_count;)
		i = request_spans(request, i);
	mem_free(request);
	return next;
}

/* ---- when ---- */

struct body_batch body_batch_of(struct body_store *store, body_want_at *want_at,
				const void *arg, size_t count)
{
	return (struct body_batch){
		.store = store,
		.want_at = want_at,
		.arg = arg,
		.count = count,
		.waits = store ? body_store_waits(store) : 0,
	};
}

static bool is_hinted(struct body_store *store, const struct sha256 *hash)
{
	struct body_place place;

	return body_hints_get(store->hints, atomic_load(&store->cache_epoch),
			      hash, &place);
}

void body_batch_note(struct body_batch *batch, size_t index)
{
	uint64_t waits = batch->store ? body_store_waits(batch->store) : 0;
	bool has_waited = waits != batch->waits;
	struct body_want want;

	batch->waits = waits;
	if (!has_waited || index + 1 >= batch->count || index < batch->end)
		return;
	want = batch->want_at(batch->arg, index);
	if (!want.is_large && !is_hinted(batch->store, &want.hash))
		batch->is_scattered |= ++batch->misses >= MISSES_MIN &&
				       batch->misses * SHORT_RUN > index;
	if (batch->is_scattered) {
		PROBE("bodies: scattered ones are requested at once");
		batch->end = request_from(batch, index + 1, false);
	} else if (want.is_large && index >= batch->large_end) {
		batch->large_end = request_from(batch, index + 1, true);
	}
}

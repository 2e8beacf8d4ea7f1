/*
 * Gaps in segments, and the news of damage (body_damage.h).
 */
#include "store/bodies/body_damage.h"

#include "base/compare.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"
#include "store/bodies/body_packed.h"

/* Unreadable records that are noted; beyond that, whole tails of files are. */
#define UNREADABLE_MAX 100000

#define TAIL UINT64_MAX

struct gap {
	struct tree_node node; /* first */
	uint64_t segment;
	uint64_t offset; /* of an unreadable record, or TAIL */
	uint64_t size;   /* TAIL: what is left of the file */
};

static int compare_gaps(const void *left, const void *right)
{
	const struct gap *a = left;
	const struct gap *b = right;

	return a->segment != b->segment
		       ? compare_numbers(a->segment, b->segment)
		       : compare_numbers(a->offset, b->offset);
}

static struct gap *gap_find(struct body_store *store, uint64_t segment,
			    uint64_t offset)
{
	const struct gap key = { .segment = segment, .offset = offset };

	return (void *)tree_find(&store->gaps, &key);
}

static struct gap *gap_get(struct body_store *store, uint64_t segment,
			   uint64_t offset)
{
	struct gap *gap = gap_find(store, segment, offset);

	if (gap)
		return gap;
	gap = mem_zalloc(1, sizeof(*gap));
	gap->segment = segment;
	gap->offset = offset;
	gap->size = BODY_SEGMENT_WHOLE;
	MUST(!tree_insert(&store->gaps, &gap->node));
	atomic_store(&store->had_gaps, true);
	return gap;
}

static void gap_remove(struct body_store *store, struct gap *gap)
{
	tree_remove(&store->gaps, &gap->node);
	mem_free(gap);
}

void body_gaps_init(struct body_store *store)
{
	tree_init(&store->gaps, compare_gaps, TREE_WHOLE(struct gap, node));
}

void body_gaps_clear(struct body_store *store, bool tails)
{
	struct tree_node *node;

	mutex_lock(&store->lock);
	node = tree_first(&store->gaps);
	while (node) {
		struct gap *gap = TREE_ENTRY(node, struct gap, node);

		node = tree_next(node);
		if (tails || gap->offset != TAIL)
			gap_remove(store, gap);
	}
	mutex_unlock(&store->lock);
}

uint64_t body_place_end(const struct body_place *place)
{
	if (place->codec == BODY_CODEC_PACKED)
		return place->offset + BODY_PACKED_HEADER + place->stored;
	return place->offset + BODY_HEADER_SIZE + place->stored +
	       body_tail_size(place->stored);
}

bool body_gaps_cover(struct body_store *store, const struct body_place *place)
{
	const struct gap *tail;
	bool covered;

	if (!atomic_load(&store->had_gaps))
		return false;
	mutex_lock(&store->lock);
	tail = gap_find(store, place->segment, TAIL);
	covered = (tail && body_place_end(place) > tail->size) ||
		  gap_find(store, place->segment, place->offset);
	mutex_unlock(&store->lock);
	return covered;
}

uint64_t body_gaps_size(struct body_store *store, uint64_t segment)
{
	const struct gap *tail;
	uint64_t size;

	mutex_lock(&store->lock);
	tail = gap_find(store, segment, TAIL);
	size = tail ? tail->size : BODY_SEGMENT_WHOLE;
	mutex_unlock(&store->lock);
	return size;
}

void body_gaps_set_size(struct body_store *store, uint64_t segment,
			uint64_t size)
{
	struct gap *tail;

	mutex_lock(&store->lock);
	tail = gap_get(store, segment, TAIL);
	store->news.widespread |= size < tail->size;
	tail->size = size;
	if (size == BODY_SEGMENT_WHOLE)
		gap_remove(store, tail);
	mutex_unlock(&store->lock);
}

void body_gaps_add(struct body_store *store, const struct sha256 *hash,
		   const struct body_place *place)
{
	struct body_sample *sample = &store->news.unreadable;
	bool has_room;

	mutex_lock(&store->lock);
	if (sample->count < BODY_SAMPLE_MAX)
		sample->hashes[sample->count++] = *hash;
	has_room = store->gaps.count < UNREADABLE_MAX;
	if (has_room)
		(void)gap_get(store, place->segment, place->offset);
	mutex_unlock(&store->lock);
	if (!has_room)
		body_gaps_set_size(store, place->segment, place->offset);
}

/* ---- news ---- */

void body_suspect(struct body_store *store, const struct sha256 *hash,
		  const struct body_place *place)
{
	struct body_damage *news = &store->news;

	mutex_lock(&store->lock);
	store->suspect_segment = place->segment;
	if (news->count == BODY_SUSPECTS_MAX)
		news->widespread = true;
	else if (news->count == 0 ||
		 !sha256_eq(&news->suspects[news->count - 1], hash))
		news->suspects[news->count++] = *hash;
	mutex_unlock(&store->lock);
}

bool body_damage_is_pending(struct body_store *store)
{
	bool pending;

	mutex_lock(&store->lock);
	pending = store->news.widespread || store->news.count > 0;
	mutex_unlock(&store->lock);
	return pending;
}

void body_damage_take(struct body_store *store, struct body_damage *damage_r)
{
	mutex_lock(&store->lock);
	*damage_r = store->news;
	store->news.widespread = false;
	store->news.count = 0;
	store->news.unreadable.count = 0;
	mutex_unlock(&store->lock);
}

/* ---- fingerprints ---- */

static uint64_t fingerprint_of(const struct body_totals *totals)
{
	struct buf fields = { 0 };
	struct sha256 hash;
	struct unpack in;

	pack_u64(&fields, totals->bodies);
	pack_u64(&fields, totals->live);
	pack_u64(&fields, totals->raw);
	pack_u64(&fields, totals->octets);
	sha256(buf_slice(&fields), &hash);
	buf_fini(&fields);
	in = unpack_of(sha256_slice(&hash));
	return unpack_u64(&in);
}

uint64_t body_fingerprint_at_open(struct body_store *store)
{
	return fingerprint_of(&store->totals_at_open);
}

enum err body_fingerprint_at_close(struct body_store *store,
				   uint64_t *fingerprint_r)
{
	enum err err = body_store_settle(store);

	*fingerprint_r = fingerprint_of(&store->totals);
	return err;
}

/*
 * The write buffer (buffer.h).
 *
 * The writer fills in a row or version completely and then links it with a
 * release store. Readers follow links with acquire loads.
 */
#include "store/tables/buffer.h"

#include <stdatomic.h>
#include <string.h>

#include "base/arena.h"
#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"

/* A quarter of the rows of each level are also on the next one. */
#define LEVELS 10

/*
 * A hash table finds single rows. A bucket takes so many; if it is full, the
 * skip list is searched, so that no choice of keys makes lookups slow. Only a
 * large transaction makes the table grow.
 */
#define BUCKETS_FIRST 2048
#define BUCKETS_GROWTH 8
#define BUCKET_ROWS_MAX 7
#define BUCKET_ROWS_MEAN 4 /* at which it grows */

/*
 * Most new keys follow the previous key of the same mailbox. A finger keeps the
 * path to the last row that was added with a given table and key prefix, so
 * that the next one is linked without a search from the top.
 */
#define FINGERS 128
#define FINGER_LEVELS 3
#define FINGER_STEPS_MAX 4 /* on a level; a search is cheaper than more */

struct version;
typedef _Atomic(struct version *) version_list;

struct version {
	struct version *older;
	uint64_t number; /* of its transaction */

	/* For buffer_undo: where it is linked, and the one written before. */
	version_list *list;
	struct version *written_before;

	bool deleted;
	uint32_t len;
	uint8_t value[];
};

struct buffer_row {
	version_list versions;
	uint16_t key_len;
	uint8_t table;
	uint8_t levels;
	uint8_t place;                       /* enum buffer_place */
	_Atomic(struct buffer_row *) next[]; /* the key follows */
};

struct buffer_table {
	_Atomic(struct buffer_row *) first[LEVELS];
	version_list count_changes; /* each value is an int64_t */
};

/* On each level, a row that is not above path[0], or NULL for the head. */
struct finger {
	struct buffer_row *path[FINGER_LEVELS];
};

/* A tag is a byte of the hash. It saves reading rows that have other keys. */
struct bucket {
	_Atomic uint8_t count;
	uint8_t tags[BUCKET_ROWS_MAX];
	struct buffer_row *rows[BUCKET_ROWS_MAX];
};

/* A reader may still use a smaller one, which has all rows that it can see. */
struct hash_table {
	struct hash_table *smaller;
	size_t size; /* a power of two */
	struct bucket buckets[];
};

struct buffer {
	_Atomic unsigned references;
	_Atomic uint64_t committed;
	_Atomic bool flushed;
	uint64_t base;

	/* The writer's own. */
	struct arena arena;
	struct version *written; /* the last of the open transaction */
	uint64_t rows;
	uint64_t deletions;
	uint32_t dice;
	struct finger fingers[FINGERS];

	_Atomic(struct hash_table *) hash_table;
	unsigned table_count;
	struct buffer_table tables[];
};

#define FOLLOW(link) atomic_load_explicit(link, memory_order_acquire)
#define LINK(link, to) atomic_store_explicit(link, to, memory_order_release)

static struct hash_table *hash_table_new(struct hash_table *smaller)
{
	size_t size = smaller ? smaller->size * BUCKETS_GROWTH : BUCKETS_FIRST;
	struct hash_table *hashed = mem_zalloc(
		1, sizeof(*hashed) + size * sizeof(hashed->buckets[0]));

	hashed->smaller = smaller;
	hashed->size = size;
	return hashed;
}

static void hash_tables_free(struct hash_table *hashed)
{
	while (hashed != NULL) {
		struct hash_table *smaller = hashed->smaller;

		mem_free(hashed);
		hashed = smaller;
	}
}

struct buffer *buffer_new(uint64_t base, unsigned table_count)
{
	struct buffer *buffer = mem_zalloc(
		1, sizeof(*buffer) + table_count * sizeof(buffer->tables[0]));

	atomic_init(&buffer->references, 1);
	atomic_init(&buffer->hash_table, hash_table_new(NULL));
	buffer->table_count = table_count;
	buffer->base = base;
	buffer->dice = 0x9e3779b9;
	return buffer;
}

void buffer_ref(struct buffer *buffer)
{
	atomic_fetch_add(&buffer->references, 1);
}

void buffer_unref(struct buffer **bufferp)
{
	struct buffer *buffer = *bufferp;

	*bufferp = NULL;
	if (buffer == NULL || atomic_fetch_sub(&buffer->references, 1) > 1)
		return;
	hash_tables_free(FOLLOW(&buffer->hash_table));
	arena_fini(&buffer->arena);
	mem_free(buffer);
}

void buffer_rebase(struct buffer *buffer, uint64_t base)
{
	buffer->base = base;
}

uint64_t buffer_base(const struct buffer *buffer)
{
	return buffer->base;
}

void buffer_set_flushed(struct buffer *buffer)
{
	atomic_store(&buffer->flushed, true);
}

bool buffer_is_flushed(const struct buffer *buffer)
{
	return atomic_load(&buffer->flushed);
}

uint64_t buffer_committed(const struct buffer *buffer)
{
	return FOLLOW(&buffer->committed);
}

/* ---- reading ---- */

static size_t key_offset(unsigned levels)
{
	return sizeof(struct buffer_row) + levels * sizeof(struct buffer_row *);
}

struct slice buffer_row_key(const struct buffer_row *row)
{
	return slice_of((const uint8_t *)row + key_offset(row->levels),
			row->key_len);
}

bool buffer_row_in_base(const struct buffer_row *row)
{
	return row->place == BUFFER_IN_BASE;
}

struct buffer_row *buffer_row_next(const struct buffer_row *row)
{
	return FOLLOW(&row->next[0]);
}

/*
 * Sets `before_r` to the last row below `key` on each level, or NULL. Returns
 * the first row that is not below it. That is not read again from the list,
 * since the writer may have put a lower one in between.
 */
static struct buffer_row *search(const struct buffer_table *table,
				 struct slice key,
				 struct buffer_row *before_r[LEVELS])
{
	struct buffer_row *before = NULL;
	struct buffer_row *next = NULL;

	for (unsigned level = LEVELS; level-- > 0;) {
		const struct buffer_row *not_below = next;

		next = FOLLOW(before ? &before->next[level]
				     : &table->first[level]);
		while (next != NULL && next != not_below &&
		       slice_cmp(buffer_row_key(next), key) < 0) {
			before = next;
			next = FOLLOW(&before->next[level]);
		}
		before_r[level] = before;
	}
	return next;
}

struct buffer_row *buffer_seek(const struct buffer *buffer, unsigned table,
			       struct slice key)
{
	struct buffer_row *before[LEVELS];

	if (FOLLOW(&buffer->tables[table].first[0]) == NULL)
		return NULL;
	return search(&buffer->tables[table], key, before);
}

struct buffer_row *buffer_seek_before(const struct buffer *buffer,
				      unsigned table, struct slice key)
{
	struct buffer_row *before[LEVELS];

	search(&buffer->tables[table], key, before);
	return before[0];
}

static uint64_t hash_of(unsigned table, struct slice key)
{
	return xxh3(key) + table;
}

static uint8_t tag_of(uint64_t hash)
{
	return (uint8_t)(hash >> 56);
}

static struct bucket *bucket_of(struct hash_table *hashed, uint64_t hash)
{
	return &hashed->buckets[hash & (hashed->size - 1)];
}

struct buffer_row *buffer_find(const struct buffer *buffer, unsigned table,
			       struct slice key)
{
	const struct bucket *bucket;
	struct buffer_row *row;
	uint64_t hash;
	unsigned count;

	if (FOLLOW(&buffer->tables[table].first[0]) == NULL)
		return NULL;
	hash = hash_of(table, key);
	bucket = bucket_of(FOLLOW(&buffer->hash_table), hash);
	count = FOLLOW(&bucket->count);
	for (unsigned i = 0; i < count; i++)
		if (bucket->tags[i] == tag_of(hash) &&
		    bucket->rows[i]->table == table &&
		    slice_eq(buffer_row_key(bucket->rows[i]), key))
			return bucket->rows[i];
	if (count < BUCKET_ROWS_MAX)
		return NULL;
	row = buffer_seek(buffer, table, key);
	return row != NULL && slice_eq(buffer_row_key(row), key) ? row : NULL;
}

static struct version *version_as_of(const version_list *list, uint64_t as_of)
{
	struct version *version = FOLLOW(list);

	while (version != NULL && version->number > as_of)
		version = version->older;
	return version;
}

enum buffer_found buffer_row_value(const struct buffer_row *row, uint64_t as_of,
				   struct slice *value_r)
{
	const struct version *version = version_as_of(&row->versions, as_of);

	if (version == NULL)
		return BUFFER_UNCHANGED;
	if (version->deleted)
		return BUFFER_DELETED;
	*value_r = slice_of(version->value, version->len);
	return BUFFER_VALUE;
}

int64_t buffer_count_change(const struct buffer *buffer, unsigned table,
			    uint64_t as_of)
{
	const struct version *version =
		version_as_of(&buffer->tables[table].count_changes, as_of);
	int64_t change = 0;

	if (version != NULL)
		memcpy(&change, version->value, sizeof(change));
	return change;
}

/* ---- writing ---- */

/* From a fixed sequence, so that keys cannot steer it and runs repeat. */
static unsigned pick_levels(struct buffer *buffer)
{
	unsigned levels = 1;
	uint32_t dice = buffer->dice;

	dice ^= dice << 13;
	dice ^= dice >> 17;
	dice ^= dice << 5;
	buffer->dice = dice;
	for (; levels < LEVELS && (dice & 3) == 0; dice >>= 2)
		levels++;
	return levels;
}

static void bucket_add(struct hash_table *hashed, struct buffer_row *row)
{
	uint64_t hash = hash_of(row->table, buffer_row_key(row));
	struct bucket *bucket = bucket_of(hashed, hash);
	uint8_t count = FOLLOW(&bucket->count);

	if (count == BUCKET_ROWS_MAX)
		return;
	bucket->tags[count] = tag_of(hash);
	bucket->rows[count] = row;
	LINK(&bucket->count, (uint8_t)(count + 1));
}

/* `added` is in its skip list already. */
static void hash_row(struct buffer *buffer, struct buffer_row *added)
{
	struct hash_table *hashed = FOLLOW(&buffer->hash_table);

	if (buffer->rows <= hashed->size * BUCKET_ROWS_MEAN) {
		bucket_add(hashed, added);
		return;
	}
	hashed = hash_table_new(hashed);
	for (unsigned i = 0; i < buffer->table_count; i++)
		for (struct buffer_row *row =
			     FOLLOW(&buffer->tables[i].first[0]);
		     row != NULL; row = buffer_row_next(row))
			bucket_add(hashed, row);
	LINK(&buffer->hash_table, hashed);
}

static struct finger *finger_of(struct buffer *buffer, unsigned table,
				struct slice key)
{
	return &buffer->fingers[hash_of(table,
					slice_first(key, BUFFER_PREFIX)) %
				FINGERS];
}

static bool is_below(const struct buffer_row *row, struct slice key)
{
	return row != NULL && slice_cmp(buffer_row_key(row), key) < 0;
}

/*
 * Moves the finger to the rows that precede `row` on its levels. False: it is
 * of another table, or not shortly before `row`.
 */
static bool finger_advance(struct finger *finger,
			   const struct buffer_table *rows,
			   const struct buffer_row *row)
{
	struct slice key = buffer_row_key(row);

	if (row->levels > FINGER_LEVELS || !is_below(finger->path[0], key) ||
	    finger->path[0]->table != row->table)
		return false;
	for (unsigned level = 0; level < row->levels; level++) {
		struct buffer_row **at = &finger->path[level];

		for (unsigned steps = 0;; steps++) {
			struct buffer_row *next =
				FOLLOW(*at ? &(*at)->next[level]
					   : &rows->first[level]);

			if (!is_below(next, key))
				break;
			if (steps == FINGER_STEPS_MAX)
				return false;
			*at = next;
		}
	}
	return true;
}

bool buffer_is_past_base(struct buffer *buffer, unsigned table,
			 struct slice key)
{
	const struct buffer_row *last = finger_of(buffer, table, key)->path[0];

	return is_below(last, key) && last->table == table &&
	       last->place == BUFFER_PAST_BASE &&
	       slice_has_prefix(
		       key, slice_first(buffer_row_key(last), BUFFER_PREFIX));
}

struct buffer_row *buffer_add(struct buffer *buffer, unsigned table,
			      struct slice key, enum buffer_place place)
{
	struct buffer_table *rows = &buffer->tables[table];
	struct finger *finger = finger_of(buffer, table, key);
	struct buffer_row *before[LEVELS];
	unsigned levels = pick_levels(buffer);
	struct buffer_row *row =
		arena_alloc(&buffer->arena, key_offset(levels) + key.len);

	MUST(key.len > 0 && key.len <= UINT16_MAX);
	atomic_init(&row->versions, NULL);
	row->key_len = (uint16_t)key.len;
	row->table = (uint8_t)table;
	row->levels = (uint8_t)levels;
	row->place = (uint8_t)place;
	memcpy((uint8_t *)row + key_offset(levels), key.data, key.len);
	if (finger_advance(finger, rows, row))
		memcpy(before, finger->path, sizeof(finger->path));
	else
		search(rows, key, before);
	for (unsigned level = 0; level < levels; level++) {
		_Atomic(struct buffer_row *) *link =
			before[level] ? &before[level]->next[level]
				      : &rows->first[level];

		atomic_init(&row->next[level], FOLLOW(link));
		LINK(link, row);
		before[level] = row;
	}
	memcpy(finger->path, before, sizeof(finger->path));
	buffer->rows++;
	hash_row(buffer, row);
	return row;
}

/*
 * The open transaction's version at the head of `list`, with room for `len`
 * bytes. Readers look only at its number until the commit.
 */
static struct version *version_add(struct buffer *buffer, version_list *list,
				   size_t len)
{
	struct version *version =
		arena_alloc(&buffer->arena, sizeof(*version) + len);

	version->older = FOLLOW(list);
	version->number = buffer_committed(buffer) + 1;
	version->list = list;
	version->written_before = buffer->written;
	version->deleted = false;
	version->len = (uint32_t)len;
	buffer->written = version;
	LINK(list, version);
	return version;
}

static void count_add(struct buffer *buffer, unsigned table, int64_t rows)
{
	version_list *list = &buffer->tables[table].count_changes;
	struct version *version = FOLLOW(list);
	int64_t change =
		buffer_count_change(buffer, table, BUFFER_NEWEST) + rows;

	if (version == NULL || version->number <= buffer_committed(buffer))
		version = version_add(buffer, list, sizeof(change));
	memcpy(version->value, &change, sizeof(change));
}

bool buffer_row_exists(const struct buffer_row *row)
{
	const struct version *version = FOLLOW(&row->versions);

	return version != NULL ? !version->deleted : buffer_row_in_base(row);
}

void buffer_put(struct buffer *buffer, unsigned table, struct buffer_row *row,
		struct slice head, struct slice rest)
{
	struct version *version;

	if (!buffer_row_exists(row))
		count_add(buffer, table, 1);
	version = version_add(buffer, &row->versions, head.len + rest.len);
	memcpy(version->value, head.data, head.len);
	if (rest.len > 0)
		memcpy(version->value + head.len, rest.data, rest.len);
}

void buffer_delete(struct buffer *buffer, unsigned table,
		   struct buffer_row *row)
{
	MUST(buffer_row_exists(row));
	count_add(buffer, table, -1);
	version_add(buffer, &row->versions, 0)->deleted = true;
	buffer->deletions++;
}

void buffer_commit(struct buffer *buffer)
{
	buffer->written = NULL;
	LINK(&buffer->committed, buffer_committed(buffer) + 1);
}

/*
 * A reader may be passing an unlinked version. It began before the next commit,
 * which reuses the number, so it skips that version.
 */
void buffer_undo(struct buffer *buffer)
{
	for (const struct version *version = buffer->written; version != NULL;
	     version = version->written_before)
		LINK(version->list, version->older);
	buffer->written = NULL;
}

struct buffer_size buffer_size(const struct buffer *buffer)
{
	return (struct buffer_size){
		.bytes = arena_used(&buffer->arena),
		.rows = buffer->rows,
		.deletions = buffer->deletions,
	};
}

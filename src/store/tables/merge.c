/*
 * The write buffer over an LMDB snapshot (merge.h).
 *
 * A cursor keeps a position in both. The one that comes first in the direction
 * of travel is the current row; with equal keys the buffer wins.
 */
#include "store/tables/merge.h"

#include "base/mem.h"
#include "store/tables/buffer.h"
#include "store/tables/env_impl.h"
#include "store/tables/map_cursor.h"

/* A seek that passes this many deleted rows leaves a gap for the next one. */
#define GAP_ROWS 16

struct merge {
	struct store_txn *txn;
	unsigned table;
	bool forward;
	struct slice bound; /* a prefix; empty: the whole table */

	struct map_cursor cursor;
	bool has_base;
	struct merge_row base;
	const struct buffer_row *buffered; /* NULL: no more */

	bool on_base; /* where the current row is from */
	struct merge_row current;
	uint64_t passed; /* deleted rows, since the last seek */

	uint8_t bound_bytes[]; /* STORE_KEY_MAX, and as many for scan.last */
};

static unsigned table_of(struct store_txn *txn, unsigned table)
{
	MUST(table < txn->env->table_count);
	txn->table = table;
	return table;
}

/* ---- single rows ---- */

/* For the writer: LMDB's first row at or after the key, or NULL. */
static const struct map_cursor *base_seek(struct store_txn *txn, unsigned table,
					  struct slice key)
{
	struct map_finder *finder = &txn->env->finders[table_of(txn, table)];
	int rc = map_finder_seek(finder, txn->env, txn->mdb, table, key);

	return store_txn_found(txn, rc, finder->cursor.key) ? &finder->cursor
							    : NULL;
}

static bool base_get(struct store_txn *txn, unsigned table, struct slice key,
		     struct slice *value_r)
{
	struct map_cursor row;
	int rc;

	if (txn->write) {
		const struct map_cursor *next = base_seek(txn, table, key);

		if (next == NULL || !slice_eq(next->key, key))
			return false;
		*value_r = next->value;
		return true;
	}
	rc = map_find(txn->env, txn->mdb, table_of(txn, table), key, &row);
	if (!store_txn_found(txn, rc, row.key))
		return false;
	*value_r = row.value;
	return true;
}

static struct buffer_row *buffered_row(struct store_txn *txn, unsigned table,
				       struct slice key)
{
	table_of(txn, table);
	return txn->buffer ? buffer_find(txn->buffer, table, key) : NULL;
}

bool merge_get(struct store_txn *txn, unsigned table, struct slice key,
	       struct slice *value_r)
{
	const struct buffer_row *row = buffered_row(txn, table, key);
	enum buffer_found found =
		row ? buffer_row_value(row, txn->as_of, value_r)
		    : BUFFER_UNCHANGED;

	if (found != BUFFER_UNCHANGED)
		return found == BUFFER_VALUE;
	return base_get(txn, table, key, value_r);
}

uint64_t merge_count(struct store_txn *txn, unsigned table)
{
	MDB_stat stat;
	int rc = map_stat(txn->env, txn->mdb, table_of(txn, table), &stat);

	if (!store_txn_found(txn, rc, SLICE_NONE))
		return 0;
	if (txn->buffer == NULL)
		return stat.ms_entries;
	return stat.ms_entries +
	       (uint64_t)buffer_count_change(txn->buffer, table, txn->as_of);
}

static bool gap_has(const struct store_gap *gap, struct slice key)
{
	return gap != NULL &&
	       slice_cmp(store_key_slice(&gap->from), key) <= 0 &&
	       slice_cmp(key, store_key_slice(&gap->to)) < 0;
}

/* For a key that the buffer does not have. */
static enum buffer_place base_place(struct store_txn *txn, unsigned table,
				    struct slice key)
{
	const struct map_cursor *next;

	if (buffer_is_past_base(txn->buffer, table, key))
		return BUFFER_PAST_BASE;
	next = base_seek(txn, table, key);
	if (next == NULL ||
	    !slice_has_prefix(next->key, slice_first(key, BUFFER_PREFIX)))
		return BUFFER_PAST_BASE;
	return slice_eq(next->key, key) ? BUFFER_IN_BASE : BUFFER_NOT_IN_BASE;
}

void merge_put(struct store_txn *txn, unsigned table, struct slice key,
	       struct slice head, struct slice rest)
{
	struct buffer_row *row = buffered_row(txn, table, key);
	struct store_gap *gap = txn->env->gaps[table];

	if (row == NULL) {
		enum buffer_place place = base_place(txn, table, key);

		if (txn->err != ERR_NONE)
			return;
		row = buffer_add(txn->buffer, table, key, place);
	}
	buffer_put(txn->buffer, table, row, head, rest);
	if (gap_has(gap, key)) {
		store_key_init(&gap->to);
		store_key_raw(&gap->to, buffer_row_key(row));
	}
}

bool merge_delete(struct store_txn *txn, unsigned table, struct slice key)
{
	struct buffer_row *row = buffered_row(txn, table, key);
	struct slice old;

	if (row == NULL && base_get(txn, table, key, &old))
		row = buffer_add(txn->buffer, table, key, BUFFER_IN_BASE);
	if (row == NULL || !buffer_row_exists(row))
		return false;
	buffer_delete(txn->buffer, table, row);
	return true;
}

/* ---- cursors ---- */

struct merge *merge_open(struct store_txn *txn, unsigned table)
{
	struct merge *merge;
	struct map_cursor cursor;
	int rc = map_cursor_open(&cursor, txn->env, txn->mdb,
				 table_of(txn, table));

	if (!store_txn_found(txn, rc, SLICE_NONE))
		return NULL;
	merge = mem_alloc(sizeof(*merge) + (size_t)2 * STORE_KEY_MAX);
	*merge = (struct merge){ .txn = txn, .table = table, .cursor = cursor };
	return merge;
}

void merge_close(struct merge *merge)
{
	map_cursor_close(&merge->cursor);
	mem_free(merge);
}

void merge_allow_damage(struct merge *merge)
{
	merge->cursor.lenient = true;
}

struct slice merge_get_bound(const struct merge *merge)
{
	return merge->bound;
}

void merge_bound(struct merge *merge, struct slice prefix)
{
	MUST(prefix.len <= STORE_KEY_MAX);
	if (prefix.len > 0)
		memcpy(merge->bound_bytes, prefix.data, prefix.len);
	merge->bound = slice_of(merge->bound_bytes, prefix.len);
	merge->cursor.scan.last = merge->bound;
}

void merge_expect(struct merge *merge, struct slice from, struct slice last)
{
	uint8_t *bytes = merge->bound_bytes + STORE_KEY_MAX;

	MUST(last.len <= STORE_KEY_MAX);
	if (last.len > 0)
		memcpy(bytes, last.data, last.len);
	merge->cursor.scan.last = slice_of(bytes, last.len);
	map_scan_expect(&merge->cursor.scan, from);
}

static bool is_beyond(const struct merge *merge, struct slice key)
{
	return merge->forward && merge->bound.len > 0 &&
	       !slice_has_prefix(key, merge->bound) &&
	       slice_cmp(key, merge->bound) > 0;
}

static void base_move(struct merge *merge, enum map_move move, struct slice to)
{
	struct map_cursor *cursor = &merge->cursor;
	int rc = merge->txn->err == ERR_NONE ? map_cursor_move(cursor, move, to)
					     : MDB_NOTFOUND;

	merge->txn->table = merge->table;
	merge->has_base = store_txn_found(merge->txn, rc, cursor->key);
	merge->base = (struct merge_row){ cursor->key, cursor->value };
}

static void base_step(struct merge *merge)
{
	base_move(merge, merge->forward ? MAP_NEXT : MAP_PREV, SLICE_NONE);
}

static void buffered_step(struct merge *merge)
{
	const struct buffer_row *row = merge->buffered;

	merge->buffered =
		merge->forward
			? buffer_row_next(row)
			: buffer_seek_before(merge->txn->buffer, merge->table,
					     buffer_row_key(row));
}

/* Below 0: LMDB's row comes first; 0: both have the same key. */
static int base_order(const struct merge *merge)
{
	struct slice key = buffer_row_key(merge->buffered);

	if (!merge->has_base)
		return 1;
	return merge->forward ? slice_cmp(merge->base.key, key)
			      : slice_cmp(key, merge->base.key);
}

/* Moves on until one of the two positions is a row that exists. */
static const struct merge_row *settle(struct merge *merge)
{
	for (; merge->buffered != NULL; buffered_step(merge)) {
		int order = base_order(merge);
		enum buffer_found found;

		if (order < 0 ||
		    is_beyond(merge, buffer_row_key(merge->buffered)))
			break;
		found = buffer_row_value(merge->buffered, merge->txn->as_of,
					 &merge->current.value);
		if (found == BUFFER_UNCHANGED)
			continue;
		if (order == 0)
			base_step(merge);
		merge->current.key = buffer_row_key(merge->buffered);
		if (found == BUFFER_VALUE) {
			merge->on_base = false;
			return merge->txn->err ? NULL : &merge->current;
		}
		merge->passed++;
	}
	if (!merge->has_base || is_beyond(merge, merge->base.key))
		return NULL;
	merge->on_base = true;
	merge->current = merge->base;
	return &merge->current;
}

static const struct merge_row *seek(struct merge *merge, struct slice key)
{
	const struct buffer *buffer = merge->txn->buffer;

	merge->forward = true;
	merge->passed = 0;
	base_move(merge, MAP_SEEK, key);
	merge->buffered =
		buffer ? buffer_seek(buffer, merge->table, key) : NULL;
	return settle(merge);
}

/*
 * A table that is used as a queue begins with rows that the buffer has deleted.
 * The writer remembers them as a gap, or each seek would pass them all again.
 */
static const struct merge_row *seek_over_gap(struct merge *merge,
					     struct slice key)
{
	struct store_gap **gapp = &merge->txn->env->gaps[merge->table];
	struct store_gap gap;
	const struct merge_row *row;
	bool known = gap_has(*gapp, key);

	row = seek(merge, known ? store_key_slice(&(*gapp)->to) : key);
	/* Without a row, `current` has the key of the last deleted one. */
	if (merge->passed < GAP_ROWS || merge->txn->err != ERR_NONE ||
	    merge->current.key.len > STORE_KEY_MAX)
		return row;
	store_key_init(&gap.from);
	store_key_raw(&gap.from, known ? store_key_slice(&(*gapp)->from) : key);
	store_key_init(&gap.to);
	store_key_raw(&gap.to, merge->current.key);
	if (*gapp == NULL)
		*gapp = mem_alloc(sizeof(gap));
	**gapp = gap;
	return row;
}

const struct merge_row *merge_seek(struct merge *merge, struct slice key)
{
	return merge->txn->write ? seek_over_gap(merge, key) : seek(merge, key);
}

const struct merge_row *merge_seek_before(struct merge *merge, struct slice key)
{
	const struct buffer *buffer = merge->txn->buffer;

	if (key.len == 0)
		return NULL;
	merge->forward = false;
	base_move(merge, MAP_BEFORE, key);
	merge->buffered =
		buffer ? buffer_seek_before(buffer, merge->table, key) : NULL;
	return settle(merge);
}

static const struct merge_row *step(struct merge *merge)
{
	if (merge->on_base)
		base_step(merge);
	else
		buffered_step(merge);
	return settle(merge);
}

const struct merge_row *merge_next(struct merge *merge)
{
	if (!merge->forward && seek(merge, merge->current.key) == NULL)
		return NULL;
	return step(merge);
}

const struct merge_row *merge_prev(struct merge *merge)
{
	if (merge->forward)
		return merge_seek_before(merge, merge->current.key);
	return step(merge);
}

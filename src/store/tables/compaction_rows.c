/*
 * The rows of a compaction: measuring, copying and catching up.
 *
 * Rows are appended to the copy in key order, which fills every page. Each
 * slice comes from a new snapshot, so no page of the old file is pinned for
 * long. A flush notes the keys that it writes. If the walk has passed such a
 * key, its row is read again; otherwise the walk will find it as it is then.
 */
#include "store/tables/compaction_impl.h"

#include <errno.h>

#include "base/fault.h"
#include "base/pack.h"
#include "store/tables/map_cursor.h"

/* LMDB's layout, in bytes. Only the estimate of the new size depends on it. */
#define PAGE_HEAD 16
#define NODE_HEAD 8
#define NODE_INDEX 2
#define PAGE_NUMBER 8

/* What a row that is read again counts against the slice, beside its value. */
#define STALE_ROW_COST 1024

typedef enum err row_visitor(struct store_compaction *compaction, MDB_txn *to,
			     MDB_val *key, MDB_val *value);

static struct slice slice_of_val(const MDB_val *val)
{
	return slice_of(val->mv_data, val->mv_size);
}

static uint64_t slice_size(void)
{
	return TUNED(compaction_slice, COMPACTION_SLICE);
}

/* ---- walking ---- */

/* To the first row after `last`. */
static int cursor_resume(struct map_cursor *cursor, struct slice last)
{
	int rc = map_cursor_move(cursor, MAP_SEEK, last);

	if (rc == 0 && slice_eq(cursor->key, last))
		rc = map_cursor_move(cursor, MAP_NEXT, SLICE_NONE);
	return rc;
}

/* Visits rows of the current table until it ends or `*bytes` fill a slice. */
static enum err walk_table(struct store_compaction *compaction, MDB_txn *from,
			   MDB_txn *to, row_visitor *visit, uint64_t *bytes)
{
	struct store_env *env = compaction->env;
	struct compaction_place *place = &compaction->place;
	const uint64_t limit = slice_size();
	enum err err = ERR_NONE;
	struct map_cursor cursor;
	int rc = map_cursor_open(&cursor, env, from, place->table);

	if (rc == 0)
		rc = cursor_resume(&cursor, store_key_slice(&place->last));
	while (rc == 0 && *bytes < limit) {
		MDB_val key = store_val_of(cursor.key);
		MDB_val value = store_val_of(cursor.value);

		store_key_init(&place->last);
		store_key_raw(&place->last, slice_of_val(&key));
		*bytes += key.mv_size + value.mv_size;
		err = visit(compaction, to, &key, &value);
		if (err != ERR_NONE)
			break;
		rc = map_cursor_move(&cursor, MAP_NEXT, SLICE_NONE);
	}
	map_cursor_close(&cursor);
	if (rc != MDB_NOTFOUND)
		return err ? err
			   : store_env_error(env, rc, "cannot read a row");
	place->table++;
	store_key_init(&place->last);
	compaction->page_room = 0;
	return ERR_NONE;
}

static enum err walk(struct store_compaction *compaction, MDB_txn *from,
		     MDB_txn *to, row_visitor *visit)
{
	uint64_t bytes = 0;
	enum err err = ERR_NONE;

	while (err == ERR_NONE && bytes < slice_size() &&
	       compaction->place.table < compaction->env->table_count)
		err = walk_table(compaction, from, to, visit, &bytes);
	return err;
}

/* ---- measuring ---- */

static enum err measure_row(struct store_compaction *compaction,
			    MDB_txn *to unused_arg, MDB_val *key,
			    MDB_val *value)
{
	const size_t page = compaction->env->page_size;
	const size_t head = NODE_INDEX + NODE_HEAD + key->mv_size;
	uint64_t *total = &compaction->status.total;
	size_t node = head + value->mv_size;

	/* A leaf holds two rows at least; larger values get their own pages. */
	if (node > (page - PAGE_HEAD) / 2) {
		*total += (PAGE_HEAD + value->mv_size + page - 1) / page * page;
		node = head + PAGE_NUMBER;
	}
	node += node % 2;
	if (node > compaction->page_room) {
		*total += page + head; /* the leaf, and its key in a branch */
		compaction->page_room = page - PAGE_HEAD;
	}
	compaction->page_room -= node;
	return ERR_NONE;
}

enum err compaction_measure(struct store_compaction *compaction, MDB_txn *from)
{
	return walk(compaction, from, NULL, measure_row);
}

/* ---- catching up ---- */

void store_compaction_note(struct store_env *env, unsigned table,
			   struct slice key)
{
	struct store_compaction *compaction = env->compaction;

	if (!compaction || compaction->err != ERR_NONE || MUTANT("M90"))
		return;
	pack_u8(&compaction->changed, (uint8_t)table);
	pack_bytes(&compaction->changed, key);
	if (compaction->changed.len >
	    TUNED(compaction_backlog, COMPACTION_BACKLOG_MAX)) {
		compaction->err = ERR_BUSY;
		buf_fini(&compaction->changed);
	}
}

void compaction_take_changed(struct store_compaction *compaction)
{
	if (compaction->stale_at < compaction->stale.len)
		return;
	buf_fini(&compaction->stale);
	compaction->stale = compaction->changed;
	compaction->stale_at = 0;
	compaction->changed = (struct buf){ 0 };
}

bool compaction_is_caught_up(const struct store_compaction *compaction)
{
	return compaction->place.table == compaction->env->table_count &&
	       compaction->stale_at == compaction->stale.len;
}

static bool was_walked(const struct compaction_place *place, unsigned table,
		       struct slice key)
{
	if (table != place->table)
		return table < place->table;
	return slice_cmp(key, store_key_slice(&place->last)) <= 0;
}

/* Makes one row of the copy what it is in `from`. */
static enum err refresh_row(struct store_compaction *compaction, MDB_txn *from,
			    MDB_txn *to, unsigned number, MDB_val *key,
			    uint64_t *bytes)
{
	struct store_env *env = compaction->env;
	MDB_val value;
	MDB_dbi table = env->tables[number];
	struct map_cursor row;
	int rc = map_find(env, from, number, slice_of_val(key), &row);

	PROBE("compaction: a copied row has changed");
	*bytes += STALE_ROW_COST;
	if (rc == MDB_NOTFOUND) {
		rc = mdb_del(to, table, key, NULL);
		return compaction_side_error(
			compaction, rc == MDB_NOTFOUND ? 0 : rc, "delete");
	}
	if (rc != 0)
		return store_env_error(env, rc, "get");
	value = store_val_of(row.value);
	*bytes += value.mv_size;
	return compaction_side_error(compaction,
				     mdb_put(to, table, key, &value, 0), "put");
}

static enum err refresh(struct store_compaction *compaction, MDB_txn *from,
			MDB_txn *to)
{
	const struct buf *stale = &compaction->stale;
	const uint64_t limit = slice_size();
	uint64_t bytes = 0;
	enum err err = ERR_NONE;

	while (err == ERR_NONE && bytes < limit &&
	       compaction->stale_at < stale->len) {
		struct unpack in = unpack_of(
			slice_from(buf_slice(stale), compaction->stale_at));
		unsigned table = unpack_u8(&in);
		struct slice key = unpack_bytes(&in, STORE_KEY_MAX);
		MDB_val val = store_val_of(key);

		MUST(unpack_ok(&in) && table < compaction->env->table_count);
		compaction->stale_at = stale->len - in.rest.len;
		if (was_walked(&compaction->place, table, key))
			err = refresh_row(compaction, from, to, table, &val,
					  &bytes);
	}
	return err;
}

/* ---- copying ---- */

static enum err copy_row(struct store_compaction *compaction, MDB_txn *to,
			 MDB_val *key, MDB_val *value)
{
	MDB_dbi table = compaction->env->tables[compaction->place.table];

	compaction->status.done += key->mv_size + value->mv_size;
	return compaction_side_error(
		compaction, mdb_put(to, table, key, value, MDB_APPEND), "put");
}

enum err compaction_copy(struct store_compaction *compaction, MDB_txn *from)
{
	MDB_txn *to;
	int rc = mdb_txn_begin(compaction->mdb, NULL, 0, &to);
	enum err err = compaction_side_error(compaction, rc, "begin");

	if (err != ERR_NONE)
		return err;
	err = refresh(compaction, from, to);
	if (err == ERR_NONE)
		err = walk(compaction, from, to, copy_row);
	if (err != ERR_NONE) {
		mdb_txn_abort(to);
		return err;
	}
	CRASH_POINT("compaction_slice");
	errno = 0;
	return compaction_side_error(
		compaction, store_write_code(mdb_txn_commit(to)), "commit");
}

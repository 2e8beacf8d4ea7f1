/*
 * Checked reads of an LMDB table (map_cursor.h). The static functions run
 * inside a guard.
 */
#include "store/tables/map_cursor.h"

#include "store/tables/env_impl.h"
#include "store/tables/guard.h"

struct request {
	struct map_cursor *cursor;
	enum map_move move;
	struct slice key;
	MDB_stat *stat;
};

/* LMDB takes a table whose name it cannot find for an empty one. */
static int check_listed(const struct map_cursor *cursor)
{
	MDB_val name = store_val_of(slice_str(cursor->name));
	MDB_val record;
	int rc = mdb_get(cursor->txn, MAP_MAIN_TABLE, &name, &record);

	return rc == MDB_NOTFOUND ? MDB_CORRUPTED : rc;
}

/* The checksum reads every byte, so the caller can read them unguarded. */
static int fetch(struct map_cursor *cursor, MDB_cursor_op op, struct slice to)
{
	MDB_val key = store_val_of(to);
	MDB_val value = { 0 };
	int rc = mdb_cursor_get(cursor->mdb, &key, &value, op);

	if (rc != 0)
		return rc;
	if (key.mv_size == 0 || key.mv_size > STORE_KEY_MAX ||
	    value.mv_size < STORE_VALUE_HEAD ||
	    value.mv_size > STORE_VALUE_HEAD + STORE_VALUE_MAX)
		return MDB_CORRUPTED;
	map_request_value(&value);
	cursor->key = slice_of(key.mv_data, key.mv_size);
	cursor->value = slice_of(value.mv_data, value.mv_size);
	cursor->damaged = !store_value_is_whole(cursor->key, cursor->value);
	return cursor->damaged && !cursor->lenient ? MAP_BAD_ROW : 0;
}

/* The row must come after `bound` with MDB_NEXT, and else before it. */
static int fetch_beyond(struct map_cursor *cursor, MDB_cursor_op op,
			struct slice bound)
{
	bool trusted = !cursor->damaged;
	int rc = fetch(cursor, op, SLICE_NONE);
	int order;

	if (rc != 0 || !trusted || cursor->damaged)
		return rc;
	order = slice_cmp(cursor->key, bound);
	return (op == MDB_NEXT ? order > 0 : order < 0) ? 0 : MDB_CORRUPTED;
}

/* No row was found at or after the key. */
static int search_at_end(const struct request *request)
{
	int rc = fetch_beyond(request->cursor, MDB_LAST, request->key);

	if (rc == 0 && request->move == MAP_BEFORE)
		return 0;
	request->cursor->below = rc == 0 ? request->cursor->key : SLICE_NONE;
	if (rc == MDB_NOTFOUND)
		rc = check_listed(request->cursor);
	return rc == 0 ? MDB_NOTFOUND : rc;
}

static int search(const struct request *request)
{
	struct map_cursor *cursor = request->cursor;
	struct slice key = request->key;
	int rc = fetch(cursor, key.len > 0 ? MDB_SET_RANGE : MDB_FIRST, key);
	struct map_cursor found;
	MDB_val ignored[2];
	int order;

	if (rc == MDB_NOTFOUND)
		return search_at_end(request);
	if (rc != 0)
		return rc;
	order = slice_cmp(cursor->key, key);
	if (order < 0)
		return MDB_CORRUPTED;
	if (order == 0 && request->move != MAP_BEFORE)
		return 0;
	found = *cursor;
	rc = fetch_beyond(cursor, MDB_PREV, key);
	if (request->move == MAP_BEFORE || (rc != 0 && rc != MDB_NOTFOUND))
		return rc;
	if (request->move == MAP_FIND)
		return MDB_NOTFOUND;
	found.below = rc == 0 ? cursor->key : SLICE_NONE;
	*cursor = found;
	return mdb_cursor_get(cursor->mdb, &ignored[0], &ignored[1],
			      rc == 0 ? MDB_NEXT : MDB_FIRST);
}

static int run_move(void *arg)
{
	const struct request *request = arg;
	struct map_cursor *cursor = request->cursor;

	if (request->move == MAP_NEXT)
		return fetch_beyond(cursor, MDB_NEXT, cursor->key);
	if (request->move == MAP_PREV)
		return fetch_beyond(cursor, MDB_PREV, cursor->key);
	return search(request);
}

/* mdb_stat reads the same pages first, so that no crash follows the malloc. */
static int run_open(void *arg)
{
	struct map_cursor *cursor = arg;
	MDB_stat stat;
	int rc = mdb_stat(cursor->txn, cursor->table, &stat);

	return rc ? rc
		  : mdb_cursor_open(cursor->txn, cursor->table, &cursor->mdb);
}

static int run_stat(void *arg)
{
	const struct request *request = arg;
	const struct map_cursor *cursor = request->cursor;
	int rc = check_listed(cursor);

	return rc ? rc : mdb_stat(cursor->txn, cursor->table, request->stat);
}

static struct map_cursor cursor_of(const struct store_env *env, MDB_txn *txn,
				   unsigned table)
{
	MUST(table < env->table_count);
	return (struct map_cursor){
		.txn = txn,
		.table = env->tables[table],
		.name = env->names[table],
	};
}

int map_cursor_open(struct map_cursor *cursor, struct store_env *env,
		    MDB_txn *txn, unsigned table)
{
	*cursor = cursor_of(env, txn, table);
	cursor->scan =
		(struct map_scan){ .env = env, .txn = txn, .table = table };
	return cursor->table == MAP_NO_TABLE ? 0
					     : store_guard(run_open, cursor);
}

void map_cursor_close(struct map_cursor *cursor)
{
	mdb_cursor_close(cursor->mdb);
	cursor->mdb = NULL;
}

int map_cursor_move(struct map_cursor *cursor, enum map_move move,
		    struct slice key)
{
	struct request request = { .cursor = cursor, .move = move, .key = key };
	int rc;

	if (cursor->table == MAP_NO_TABLE)
		return MDB_NOTFOUND;
	rc = store_guard(run_move, &request);
	if (rc == 0 && (move == MAP_NEXT || move == MAP_PREV))
		map_scan_stepped(&cursor->scan, cursor->key, move == MAP_PREV);
	else if (rc == 0)
		map_scan_jumped(&cursor->scan, cursor->key);
	return rc;
}

int map_find(struct store_env *env, MDB_txn *txn, unsigned table,
	     struct slice key, struct map_cursor *row_r)
{
	int rc = map_cursor_open(row_r, env, txn, table);

	if (rc == 0)
		rc = map_cursor_move(row_r, MAP_FIND, key);
	map_cursor_close(row_r);
	return rc;
}

static bool has_same_answer(const struct map_finder *finder, struct slice key)
{
	const struct map_cursor *cursor = &finder->cursor;

	if (!finder->in_gap)
		return finder->rc == 0 && slice_eq(key, cursor->key);
	return slice_cmp(key, cursor->below) > 0 &&
	       (finder->rc == MDB_NOTFOUND || slice_cmp(key, cursor->key) <= 0);
}

int map_finder_seek(struct map_finder *finder, struct store_env *env,
		    MDB_txn *txn, unsigned table, struct slice key)
{
	struct map_cursor *cursor = &finder->cursor;
	int rc = 0;

	if (!finder->is_open)
		rc = map_cursor_open(cursor, env, txn, table);
	else if (has_same_answer(finder, key))
		return finder->rc;
	if (rc == 0)
		rc = map_cursor_move(cursor, MAP_SEEK, key);
	finder->is_open = true;
	finder->in_gap = rc != 0 || !slice_eq(key, cursor->key);
	finder->rc = rc;
	if (rc != 0 && rc != MDB_NOTFOUND)
		map_finder_close(finder);
	return rc;
}

void map_finder_close(struct map_finder *finder)
{
	if (finder->is_open)
		map_cursor_close(&finder->cursor);
	finder->is_open = false;
}

int map_stat(const struct store_env *env, MDB_txn *txn, unsigned table,
	     MDB_stat *stat_r)
{
	struct map_cursor cursor = cursor_of(env, txn, table);
	struct request request = { .cursor = &cursor, .stat = stat_r };

	*stat_r = (MDB_stat){ 0 };
	return cursor.table == MAP_NO_TABLE ? 0
					    : store_guard(run_stat, &request);
}

/*
 * Checks of whole tables (check.h). LMDB counts the rows of each table, so a
 * walk also finds rows that have vanished.
 */
#include "store/tables/check.h"

#include <errno.h>

#include "base/text/ascii.h"
#include "store/tables/env_impl.h"
#include "store/tables/guard.h"
#include "store/tables/layout.h"
#include "store/tables/map_cursor.h"

#define TABLE_RECORD_SIZE 48 /* LMDB's struct MDB_db */
#define META_PAGES 2

/* ---- LMDB's own tables, which have no checksums ---- */

struct own_walk {
	MDB_cursor *cursor;
	size_t last_page;
	size_t rows;
};

static bool is_table_record(const MDB_val *key, const MDB_val *value)
{
	return key->mv_size > 0 &&
	       ascii_all(slice_of(key->mv_data, key->mv_size),
			 ascii_is_printable) &&
	       value->mv_size == TABLE_RECORD_SIZE;
}

/* A count, and then that many page numbers. */
static bool is_page_list(const MDB_val *key, const MDB_val *value,
			 size_t last_page)
{
	const uint8_t *words = value->mv_data;
	size_t count;
	size_t page;

	if (key->mv_size != sizeof(count) || value->mv_size < sizeof(count))
		return false;
	memcpy(&count, words, sizeof(count));
	if (count >= value->mv_size / sizeof(count) || count > last_page)
		return false;
	map_request_value(&(MDB_val){ count * sizeof(page), value->mv_data });
	for (size_t i = 1; i <= count; i++) {
		memcpy(&page, words + i * sizeof(page), sizeof(page));
		if (page < META_PAGES || page > last_page)
			return false;
	}
	return true;
}

static int walk_own(void *arg)
{
	const struct own_walk *walk = arg;
	bool names = mdb_cursor_dbi(walk->cursor) == MAP_MAIN_TABLE;

	for (size_t row = 0; row <= walk->rows; row++) {
		MDB_val key = { 0 };
		MDB_val value = { 0 };
		int rc = mdb_cursor_get(walk->cursor, &key, &value, MDB_NEXT);

		if (rc == MDB_NOTFOUND && row == walk->rows)
			return 0;
		if (rc != 0 ||
		    !(names ? is_table_record(&key, &value)
			    : is_page_list(&key, &value, walk->last_page)))
			break;
	}
	return MDB_CORRUPTED;
}

int store_check_own_table(MDB_txn *txn, MDB_dbi table, size_t last_page)
{
	struct own_walk walk = { .last_page = last_page };
	MDB_stat stat;
	int rc = mdb_stat(txn, table, &stat);

	if (rc == 0)
		rc = mdb_cursor_open(txn, table, &walk.cursor);
	if (rc != 0)
		return rc;
	walk.rows = stat.ms_entries;
	rc = store_guard(walk_own, &walk);
	mdb_cursor_close(walk.cursor);
	return rc;
}

enum err store_check_own_tables(struct store_env *env, MDB_txn *txn)
{
	MDB_envinfo info;
	int rc;

	MUST(mdb_env_info(mdb_txn_env(txn), &info) == 0);
	rc = store_check_own_table(txn, MAP_MAIN_TABLE, info.me_last_pgno);
	if (rc == 0)
		rc = store_check_own_table(txn, MAP_FREE_TABLE,
					   info.me_last_pgno);
	return store_env_error(env, rc, "the list of tables or of free pages");
}

/* ---- our tables ---- */

static void check_table(struct store_txn *txn, bool lenient,
			const atomic_bool *stop)
{
	struct map_cursor cursor;
	MDB_stat stat = { 0 };
	size_t rows = 0;
	int rc = map_cursor_open(&cursor, txn->env, txn->mdb, txn->table);

	cursor.lenient = lenient;
	if (rc == 0)
		rc = map_stat(txn->env, txn->mdb, txn->table, &stat);
	if (rc == 0)
		rc = map_cursor_move(&cursor, MAP_SEEK, SLICE_NONE);
	while (rc == 0 && ++rows <= stat.ms_entries) {
		if (stop != NULL && atomic_load(stop)) {
			store_txn_fail(txn, ERR_CANCELLED);
			break;
		}
		if (cursor.damaged)
			store_env_error(txn->env, MAP_BAD_ROW, cursor.name);
		rc = map_cursor_move(&cursor, MAP_NEXT, SLICE_NONE);
	}
	if (txn->err == ERR_NONE && rows != stat.ms_entries &&
	    (rc == 0 || rc == MDB_NOTFOUND))
		rc = MDB_CORRUPTED;
	store_txn_found(txn, rc, cursor.key);
	map_cursor_close(&cursor);
}

static void check_layout(struct store_txn *txn, const atomic_bool *stop)
{
	int rc = store_layout_check_table(txn, stop);

	if (rc == ECANCELED)
		store_txn_fail(txn, ERR_CANCELLED);
	else
		store_txn_found(txn, rc, SLICE_NONE);
}

static enum err check(struct store_env *env, bool lenient,
		      const atomic_bool *stop)
{
	struct store_txn *txn;
	enum err err = store_read_begin(env, &txn);

	if (err != ERR_NONE)
		return err;
	txn->table = STORE_TABLES_MAX;
	err = store_check_own_tables(env, txn->mdb);
	if (err != ERR_NONE)
		store_txn_fail(txn, err);
	for (unsigned i = 0; i < env->table_count && !txn->err; i++) {
		txn->table = i;
		check_table(txn, lenient, stop);
		if (txn->err == ERR_NONE)
			check_layout(txn, stop);
	}
	err = txn->err;
	store_end(&txn);
	return err;
}

enum err store_env_check(struct store_env *env, const atomic_bool *stop)
{
	return check(env, false, stop);
}

enum err store_env_check_structure(struct store_env *env)
{
	return check(env, true, NULL);
}

void store_check_range(struct store_txn *txn, unsigned table, size_t key_size,
		       struct slice from, struct slice to)
{
	if (txn->err != ERR_NONE)
		return;
	txn->table = table;
	store_txn_found(txn, store_layout_check_range(txn, key_size, from, to),
			SLICE_NONE);
}

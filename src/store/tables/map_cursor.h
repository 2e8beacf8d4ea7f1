/*
 * A cursor over one table of a read-only LMDB transaction that does not trust
 * the pages. All rows are read through it.
 *
 * Each row must match its checksum and follow the previous one in key order. A
 * search in a damaged page can also miss a row that exists. So a key counts as
 * absent only between two intact rows, or an intact row and the table's end.
 *
 * The functions return LMDB's codes, or MAP_BAD_ROW.
 */
#ifndef STORE_MAP_CURSOR_H
#define STORE_MAP_CURSOR_H

#include <stdbool.h>

#include <lmdb.h>

#include "base/slice.h"
#include "store/tables/map_scan.h"

/* The row `key` does not match its checksum. */
#define MAP_BAD_ROW (-1)

/* LMDB's own tables: the free pages, and the list of the named tables. */
#define MAP_FREE_TABLE 0
#define MAP_MAIN_TABLE 1

/* The handle of a table that a read-only file does not have. It is empty. */
#define MAP_NO_TABLE ((MDB_dbi)-1)

struct store_env;

enum map_move {
	MAP_FIND,   /* the row with this key */
	MAP_SEEK,   /* the first row at or after it; the key may be empty */
	MAP_BEFORE, /* the last row before it */
	MAP_NEXT,
	MAP_PREV,
};

struct map_cursor {
	MDB_txn *txn;
	MDB_dbi table;
	const char *name;
	MDB_cursor *mdb;
	bool lenient; /* set by the caller: rows with a bad checksum are given
		       */

	struct slice key; /* of the current row, in the map */
	struct slice value;
	bool damaged; /* its checksum is wrong */

	struct slice
		below; /* after MAP_SEEK: the previous key, if it was read */

	struct map_scan scan;
};

/*
 * For many seeks in one snapshot. LMDB searches an open cursor's page first,
 * and a key between the same two rows as the last one needs no search.
 */
struct map_finder {
	struct map_cursor cursor;
	int rc; /* of the last seek */
	bool is_open;
	bool in_gap; /* its key is absent, and above cursor.below */
};

/* The cursor may be closed even if opening has failed. */
int map_cursor_open(struct map_cursor *cursor, struct store_env *env,
		    MDB_txn *txn, unsigned table);
void map_cursor_close(struct map_cursor *cursor);

/* MAP_NEXT and MAP_PREV ignore `key`, and need a current row. */
int map_cursor_move(struct map_cursor *cursor, enum map_move move,
		    struct slice key);

/* One MAP_FIND. Leaves the row in `row_r`, which is closed. */
int map_find(struct store_env *env, MDB_txn *txn, unsigned table,
	     struct slice key, struct map_cursor *row_r);

/* As MAP_SEEK. A finder of all zeroes is closed, and opens itself. */
int map_finder_seek(struct map_finder *finder, struct store_env *env,
		    MDB_txn *txn, unsigned table, struct slice key);
void map_finder_close(struct map_finder *finder);

/* As mdb_stat. */
int map_stat(const struct store_env *env, MDB_txn *txn, unsigned table,
	     MDB_stat *stat_r);

#endif

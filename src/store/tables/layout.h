/*
 * Checks the layout of LMDB's pages: headers, and the offsets and sizes of
 * rows.
 *
 * A read uses one row of a page. A write copies, splits and merges whole pages,
 * so it can overrun the heap on damage that no read has met. That cannot be
 * undone by a guard (guard.h); the pages are therefore checked first.
 *
 * The functions return LMDB's code. They pass files whose layout they do not
 * know: those of an LMDB after 0.9, or of a machine with larger pages.
 */
#ifndef STORE_LAYOUT_H
#define STORE_LAYOUT_H

#include <stdatomic.h>

#include <lmdb.h>

#include "store/tables/read_ahead.h"

struct store_env;
struct store_txn;

/* What a flush of the buffer changes. Under the write lock, `counter` open. */
int store_layout_check_flush(const struct store_env *env);

/* All pages of txn->table. ECANCELED: `*stop` was set. `stop` may be NULL. */
int store_layout_check_table(const struct store_txn *txn,
			     const atomic_bool *stop);

/* For store_check_range (check.h), in txn->table. */
int store_layout_check_range(const struct store_txn *txn, size_t key_size,
			     struct slice from, struct slice to);

/* The leaf that has a key, and those that follow it. */
struct leaf_list {
	struct slice from;
	struct slice last; /* the last key, or its prefix; empty: no limit */
	bool backwards;    /* then `last` is empty */
	size_t max;

	const uint8_t *map; /* NULL until it is known */
	size_t page_size;
	uint64_t last_page;
	size_t count;
	uint64_t pages[1 + STORE_AHEAD_LEAVES_MAX];
};

/* Reads only branch pages. Damage shortens or falsifies the list. */
void store_layout_list_leaves(const struct store_env *env, MDB_txn *txn,
			      unsigned table, struct leaf_list *list);

/* Leaves that follow each other in a table, from an even sample. */
struct leaf_pairs {
	uint64_t count;
	uint64_t apart; /* in the file: a scan needs another disk read */
	uint64_t bytes; /* of all leaves of the table */
};

/* Reads a few hundred branch pages. Damage shrinks or falsifies the sample. */
struct leaf_pairs store_layout_sample_pairs(const struct store_env *env,
					    MDB_txn *txn, unsigned table);

#endif

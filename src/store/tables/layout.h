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

#include "base/slice.h"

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

#endif

/*
 * Checks every page that an LMDB file uses.
 */
#ifndef STORE_CHECK_H
#define STORE_CHECK_H

#include <stdatomic.h>
#include <stdbool.h>

#include "base/err.h"
#include "base/slice.h"

struct store_env;
struct store_txn;

/*
 * Reads all rows of one snapshot, and LMDB's own tables. Blocks. `stop` may be
 * NULL.
 *
 * ERR_CORRUPT: store_env_get_damage has the place; ERR_CANCELLED: `*stop` was
 * set; ERR_BUSY, ERR_IO.
 */
must_use enum err store_env_check(struct store_env *env,
				  const atomic_bool *stop);

/* The same, but a row with a wrong checksum is only recorded as damage. */
must_use enum err store_env_check_structure(struct store_env *env);

/*
 * Fails the transaction if a page for the keys from `from` on and before `to`
 * has lost rows or belongs elsewhere. A cursor would find nothing there and
 * report no error. An empty `to` is the end of the table. All keys of the
 * table must have `key_size` bytes.
 */
void store_check_range(struct store_txn *txn, unsigned table, size_t key_size,
		       struct slice from, struct slice to);

/*
 * Lets a write transaction go on after a read has met a damaged page; the file
 * stays marked as damaged. Only for a read on which no write depends, and with
 * no cursor open. False: the transaction has another error, or none.
 */
bool store_txn_pass_damage(struct store_txn *txn);

#endif

/*
 * Rows of a table as structs: codec.h over store/tables/env.h.
 *
 * A row that cannot be decoded is damage: the transaction fails with
 * ERR_CORRUPT (ERR_VERSION: a newer program wrote it), which parks the replica.
 */
#ifndef CLUSTER_ROW_H
#define CLUSTER_ROW_H

#include "raft/apply/codec.h"
#include "store/tables/env.h"

#define ROW_VERSION 1 /* of all tables so far */

/* Longest row: a message's fixed part with its cached structure. */
#define ROW_MAX (64 * 1024)

/*
 * What must hold of rows that were read. Where it does not, the rows are
 * damaged: the replica is parked, not the process ended. True if it holds.
 */
static inline bool row_want(struct store_txn *txn, bool holds)
{
	if (!holds)
		store_txn_fail(txn, ERR_CORRUPT);
	return holds;
}

/*
 * Decodes a value into `*row_r` with the function `fields`. False: it is
 * damaged, and the transaction has failed.
 */
#define ROW_READ(txn, value, fields, row_r)                         \
	__extension__({                                             \
		struct codec row_codec;                             \
		bool row_ok = row_of_value(txn, value, &row_codec); \
                                                                    \
		if (row_ok)                                         \
			fields(&row_codec, row_r);                  \
		row_ok &&row_end(txn, &row_codec);                  \
	})

/* The same for the row with a key. If it is absent, `*row_r` is left alone. */
#define ROW_GET(txn, table, key, fields, row_r)                   \
	__extension__({                                           \
		struct store_value row_value;                     \
                                                                  \
		store_get(txn, table, key, &row_value) &&         \
			ROW_READ(txn, &row_value, fields, row_r); \
	})

/* Stores a copy of the struct `row`. It overwrites `scratch`. */
#define ROW_PUT(txn, scratch, table, key, fields, row)       \
	__extension__({                                      \
		struct codec row_codec = row_begin(scratch); \
		__auto_type row_copy = (row);                \
                                                             \
		fields(&row_codec, &row_copy);               \
		row_put(txn, table, key, &row_codec);        \
	})

/* The value of the first row from the key `from` on, if that has `prefix`. */
bool row_seek(struct store_txn *txn, unsigned table, struct slice prefix,
	      struct slice from, struct store_value *value_r);

/* A row that is one number. An absent or damaged one reads as 0. */
uint64_t row_number(struct store_txn *txn, unsigned table, struct slice key);
void row_put_number(struct store_txn *txn, struct buf *scratch, unsigned table,
		    struct slice key, uint64_t number);

/* A row that is one string of at most `max` bytes. False: absent or damaged. */
bool row_bytes(struct store_txn *txn, unsigned table, struct slice key,
	       size_t max, struct slice *bytes_r);
void row_put_bytes(struct store_txn *txn, struct buf *scratch, unsigned table,
		   struct slice key, size_t max, struct slice bytes);

/* ---- the steps of these, for rows that need more ---- */

/* Begins to decode a value; false: it is of another version. */
bool row_of_value(struct store_txn *txn, const struct store_value *value,
		  struct codec *codec_r);

/* Finds a row and begins to decode it; false: absent. */
bool row_find(struct store_txn *txn, unsigned table, struct slice key,
	      struct codec *codec_r);

/* Ends it; false: damaged, and the transaction has failed. */
bool row_end(struct store_txn *txn, struct codec *codec);

/* Begins to encode a row in `scratch`, which is cleared. */
struct codec row_begin(struct buf *scratch);

/* Ends it and stores the row; a field above its limit is a bug of ours. */
void row_put(struct store_txn *txn, unsigned table, struct slice key,
	     struct codec *codec);

#endif

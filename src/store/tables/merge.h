/*
 * A table as a transaction sees it: the rows of the write buffer over those of
 * an LMDB snapshot. Values are the stored bytes, with version and checksum. A
 * failure of LMDB fails the transaction, and reads as "no row".
 */
#ifndef STORE_MERGE_H
#define STORE_MERGE_H

#include <stdbool.h>

#include "base/slice.h"

struct merge;
struct store_txn;

struct merge_row {
	struct slice key;
	struct slice value;
};

bool merge_get(struct store_txn *txn, unsigned table, struct slice key,
	       struct slice *value_r);
uint64_t merge_count(struct store_txn *txn, unsigned table);

/* Of the write transaction. merge_delete: false if there was no such row. */
void merge_put(struct store_txn *txn, unsigned table, struct slice key,
	       struct slice head, struct slice rest);
bool merge_delete(struct store_txn *txn, unsigned table, struct slice key);

/* A cursor; NULL if the transaction fails. Seek again after a write. */
struct merge *merge_open(struct store_txn *txn, unsigned table);
void merge_close(struct merge *merge);

/* Rows with a wrong checksum no longer fail the transaction. */
void merge_allow_damage(struct merge *merge);

/* As store_cursor_bound. */
void merge_bound(struct merge *merge, struct slice prefix);

/* Empty if it has none. */
struct slice merge_get_bound(const struct merge *merge);

/* As store_cursor_expect. */
void merge_expect(struct merge *merge, struct slice from, struct slice last);

/* The first row with a key >= `key`; the last one below it. NULL: none. */
const struct merge_row *merge_seek(struct merge *merge, struct slice key);
const struct merge_row *merge_seek_before(struct merge *merge,
					  struct slice key);

/* Only after a call that returned a row. */
const struct merge_row *merge_next(struct merge *merge);
const struct merge_row *merge_prev(struct merge *merge);

#endif

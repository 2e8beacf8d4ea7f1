/*
 * The write buffer: rows that are committed but not in LMDB yet.
 *
 * Each table has a skip list of keys, and each key a list of versions, newest
 * first. A version carries the number of its transaction, so a reader sees the
 * rows as of one commit. One thread writes; readers take no lock, because
 * nothing is freed before the whole buffer is.
 */
#ifndef STORE_BUFFER_H
#define STORE_BUFFER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct buffer;
struct buffer_row;

/* `base` is the number of the LMDB transaction that it adds to. */
struct buffer *buffer_new(uint64_t base, unsigned table_count);

/* A new buffer has one reference. Any thread; `*bufferp` may be NULL. */
void buffer_ref(struct buffer *buffer);
void buffer_unref(struct buffer **bufferp);

uint64_t buffer_base(const struct buffer *buffer);

/* The same rows are in another file now. Not while buffer_base may run. */
void buffer_rebase(struct buffer *buffer, uint64_t base);

/* Its rows are in LMDB, and later flushes may follow. Any thread may ask. */
void buffer_set_flushed(struct buffer *buffer);
bool buffer_is_flushed(const struct buffer *buffer);

/* The number of the last commit: what a reader passes as `as_of`. */
uint64_t buffer_committed(const struct buffer *buffer);

/* As `as_of`: the writer's view, with its open transaction. */
#define BUFFER_NEWEST UINT64_MAX

/* ---- reading: any thread ---- */

/* The first row with a key >= `key`, or the last one below it; or NULL. */
struct buffer_row *buffer_seek(const struct buffer *buffer, unsigned table,
			       struct slice key);
struct buffer_row *buffer_seek_before(const struct buffer *buffer,
				      unsigned table, struct slice key);
struct buffer_row *buffer_row_next(const struct buffer_row *row);
struct slice buffer_row_key(const struct buffer_row *row);

/* LMDB has a row with this key. */
bool buffer_row_in_base(const struct buffer_row *row);

enum buffer_found {
	BUFFER_UNCHANGED, /* LMDB has the answer */
	BUFFER_DELETED,
	BUFFER_VALUE,
};

enum buffer_found buffer_row_value(const struct buffer_row *row, uint64_t as_of,
				   struct slice *value_r);

/* The row with exactly this key, or NULL. */
struct buffer_row *buffer_find(const struct buffer *buffer, unsigned table,
			       struct slice key);

/* How many more rows the table has than in LMDB. */
int64_t buffer_count_change(const struct buffer *buffer, unsigned table,
			    uint64_t as_of);

/* ---- writing: one thread at a time ---- */

/* Keys with the same first bytes usually belong to one mailbox. */
#define BUFFER_PREFIX 8

/* Where a key is among those of LMDB. */
enum buffer_place {
	BUFFER_IN_BASE,
	BUFFER_NOT_IN_BASE,
	BUFFER_PAST_BASE, /* nor is a higher key with the same prefix */
};

/* True: it follows a row that is BUFFER_PAST_BASE. False proves nothing. */
bool buffer_is_past_base(struct buffer *buffer, unsigned table,
			 struct slice key);

/* A row without a version. The table must not have the key yet. */
struct buffer_row *buffer_add(struct buffer *buffer, unsigned table,
			      struct slice key, enum buffer_place place);

/* The row exists in the writer's view. */
bool buffer_row_exists(const struct buffer_row *row);

/* Copies the value, which is `head` and then `rest`. */
void buffer_put(struct buffer *buffer, unsigned table, struct buffer_row *row,
		struct slice head, struct slice rest);
void buffer_delete(struct buffer *buffer, unsigned table,
		   struct buffer_row *row);

/* Both end the open transaction. The memory of an undone one stays in use. */
void buffer_commit(struct buffer *buffer);
void buffer_undo(struct buffer *buffer);

struct buffer_size {
	uint64_t bytes;     /* of memory, old versions included */
	uint64_t rows;      /* distinct keys */
	uint64_t deletions; /* versions that delete a row */
};

struct buffer_size buffer_size(const struct buffer *buffer);

#endif

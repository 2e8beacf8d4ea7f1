/*
 * Keeps the result of a long read of a replica, in the sort cache, until a row
 * that it depends on is written (read_set.h). Any thread.
 */
#ifndef SERVER_MAILBOX_MEMO_H
#define SERVER_MAILBOX_MEMO_H

#include "store/tables/env.h"

struct node;

enum memo_kind {
	MEMO_DAV_KEYS = 1, /* key_table.c, which needs no read set */
	MEMO_SHARES,
	MEMO_EMAIL_FOLDERS,
	MEMO_EMAIL_PLAN,
	MEMO_COUNTS,
};

struct memo {
	const struct node *node;
	uint32_t group; /* that is read */

	/* One result is kept for these three. */
	enum memo_kind kind;
	uint64_t user;
	uint64_t subject;

	/*
	 * It appends the result, which must follow from `txn`, the node's
	 * settings, the fields above and `input`. Otherwise it sets
	 * `is_unique`.
	 */
	enum err (*read)(struct memo *memo, struct store_txn *txn,
			 struct buf *out);
	struct slice input;
	void *owner;
	bool is_unique;
};

/* Fills the empty `out` as `read` would do in `txn`, and returns its error. */
must_use enum err memo_read(struct memo *memo, struct store_txn *txn,
			    struct buf *out);

#endif

/*
 * References to bodies. Only rows of the table FIXED are such references, and
 * apply adds and deletes them only through this file. It reports each change to
 * the sweep (store/bodies/body_watch.h) and keeps the reference index: the
 * table BY_BODY, with one row for each row of FIXED.
 *
 * A group has no index until its first INDEX_BODIES. See docs/design/sweep.md.
 */
#ifndef CLUSTER_MAILGROUP_REFS_H
#define CLUSTER_MAILGROUP_REFS_H

#include "cluster/mailgroup/mailgroup_row.h"

struct findings;
struct mailgroup_apply;

/* INDEX_BODIES adds the next `rows` messages to the index. It has no result. */
struct mailgroup_index_bodies {
	uint32_t rows; /* at most MAILGROUP_ROWS_MAX */
};

/* What INDEX_BODIES does. True: messages are left. */
bool mailgroup_refs_fill(struct mailgroup_apply *a, unsigned rows);

/* Adds a row of FIXED. There must be none with this key. */
void mailgroup_ref_add(struct mailgroup_apply *a, uint64_t mailbox,
		       uint32_t uid, const struct mailgroup_fixed *fixed);

/* Deletes a row of FIXED, if it exists. */
void mailgroup_ref_delete(struct mailgroup_apply *a, uint64_t mailbox,
			  uint32_t uid);

/* The same for a row that was read: each read checksums its MIME structure. */
void mailgroup_ref_delete_known(struct mailgroup_apply *a, uint64_t mailbox,
				uint32_t uid, const struct sha256 *hash);

struct mailgroup_refs_status {
	uint64_t rows;    /* of FIXED */
	uint64_t indexed; /* rows of the index */
	bool begun;
	bool filled;
	bool usable; /* filled, and nothing suggests that a row is missing */
};

struct mailgroup_refs_status mailgroup_refs_status(struct store_txn *txn);

/*
 * The next three fail the transaction if a damaged page may have hidden a
 * reference. This one is otherwise like mailgroup_local_bodies.
 */
bool mailgroup_refs_scan(struct store_txn *txn,
			 struct mailgroup_body_position *at, unsigned rows,
			 mailgroup_body *each, void *arg);

/* Does the index have a body with this body_prefix that is not placed? */
bool mailgroup_refs_has(struct store_txn *txn, uint64_t prefix);

/*
 * Gives up to `count` bodies of the index from `*from` on, by ascending hash
 * and each with one of its messages, and moves `*from`. False: that was all.
 */
bool mailgroup_refs_walk(struct store_txn *txn, struct sha256 *from,
			 unsigned count, mailgroup_body *each, void *arg);

/* Compares the index with FIXED. */
void mailgroup_refs_verify(struct findings *findings);

#endif

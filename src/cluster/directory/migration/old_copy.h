/*
 * Old copies: what a migrated tree has left on its backend, as it was at the
 * switch (docs/design/migration.md). Slices borrow from the transaction.
 *
 * The migrator writes the record, and SWITCH makes it current. It belongs to a
 * user's id, so it follows a rename and an undelete.
 */
#ifndef CLUSTER_OLD_COPY_H
#define CLUSTER_OLD_COPY_H

#include "cluster/directory/migration/migration.h"
#include "raft/apply/findings.h"

/* A mark is a key and two 32-bit numbers. pull_late.c gives them a meaning. */
#define OLD_COPY_MARK_BYTES 16
#define OLD_COPY_PART_BYTES ((size_t)1024 * OLD_COPY_MARK_BYTES)

struct directory_apply;

struct old_copy {
	struct slice top; /* the tree's name at the switch */
	struct slice backend;
	struct slice address; /* of its IMAP service */
	struct slice
		login;     /* the user or reader there; empty: the proxy user */
	uint64_t inbox_id; /* the same for all login names; 0: none */
	bool located;      /* as `cyrus` of struct pull_config */
	bool all_domains;  /* likewise */

	/* Set by apply. */
	uint64_t root;     /* as in struct directory_migration */
	uint32_t parts;    /* of its marks */
	uint64_t switched; /* the log index; 0: not yet */
	uint64_t mailbox;  /* one that the switch has named; may be 0 */
};

/*
 * These find only current records: the tree was switched, it is served here,
 * and the backend exists. False: there is none.
 */
bool old_copy_find(struct store_txn *txn, uint64_t root,
		   struct old_copy *copy_r);

/* By the name at the switch, a user's in any case. `backend` empty: any. */
bool old_copy_find_top(struct store_txn *txn, struct slice backend,
		       struct slice top, struct old_copy *copy_r);

/* Was the tree migrated, even if its user or backend has gone since? */
bool old_copy_was_switched(struct store_txn *txn, uint64_t root);

/* Whether a record from a walk is current. */
bool old_copy_is_current(struct store_txn *txn, const struct old_copy *copy);

/*
 * All records, those after a root, or those with one `inbox_id`. End with
 * directory_walk_end.
 */
void old_copy_walk(struct directory_walk *walk, struct store_txn *txn);
void old_copy_walk_after(struct directory_walk *walk, struct store_txn *txn,
			 uint64_t root);
void old_copy_walk_inbox(struct directory_walk *walk, struct store_txn *txn,
			 uint64_t inbox_id);
bool old_copy_next(struct directory_walk *walk, struct old_copy *copy_r);

/* The record of another root with this INBOX, if current or being switched. */
bool old_copy_find_twin(struct store_txn *txn, uint64_t inbox_id, uint64_t root,
			struct old_copy *twin_r);

/* The marks of a part below `parts`. */
struct slice old_copy_part(struct store_txn *txn, uint64_t root, uint32_t part);

/* Replaces `marks` by those of all parts, sorted by key. */
void old_copy_read_marks(struct store_txn *txn, const struct old_copy *copy,
			 struct buf *marks);

/*
 * OLD_COPY_PUT. Part 0 replaces the record, and each further one adds marks.
 * Token 0 restores a current record, of `user` or else of a shared tree.
 *
 * NOTFOUND, DENIED: as in migration.h, or no such user. STALE: not the next
 * part. EXISTS: it is to be `unique`, and old_copy_find_twin finds another.
 *
 * With `adds`, each mark is a range of numbers, which joins the ranges under
 * its key in the record `copy.root`. Such commands can be repeated in any
 * order. NOTFOUND: there is no such record.
 */
struct directory_old_copy_put {
	struct old_copy copy;
	uint64_t token;
	struct slice user;
	bool unique;
	uint32_t part;
	struct slice marks;
	bool adds;
};

/* For SWITCH. `mailbox` is one of those that it names. */
void old_copy_switch(struct directory_apply *a,
		     const struct directory_migration *migration,
		     uint64_t mailbox);

/* For BACKEND_DROP. Its records count again if it returns at their address. */
void old_copies_retire(struct directory_apply *a, struct slice backend);

/* A part of directory_verify. */
void old_copies_verify(struct store_txn *txn, struct findings *findings);

#endif

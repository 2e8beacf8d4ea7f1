/*
 * The rows of annotations, and how they follow their mailboxes and users. For
 * the directory's own files.
 */
#ifndef CLUSTER_ANNOTATION_ROW_H
#define CLUSTER_ANNOTATION_ROW_H

#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/directory_apply.h"
#include "raft/apply/findings.h"

/* What the entry counts to its writer's total. */
static inline uint64_t annotation_cost(const struct annotation *entry)
{
	return entry->name.len + entry->value.len + ANNOTATION_OVERHEAD;
}

/* Finds the entry with the mailbox, user and name of `key`. */
bool annotation_row_find(struct store_txn *txn, const struct annotation *key,
			 struct annotation *entry_r);

/* Adds or replaces an entry, whose slices must not be the transaction's. */
void annotation_row_put(struct directory_apply *a,
			const struct annotation *entry);

/* Removes the entry with the mailbox, user and name of `key`, if any. */
void annotation_row_del(struct directory_apply *a,
			const struct annotation *key);

/* The mailbox was purged. */
void annotations_drop_mailbox(struct directory_apply *a, uint64_t mailbox);

/*
 * The mailbox was deleted. If it had an expire entry, the folders that took
 * their age from it get EXPIRE_NEVER, and not the age of a folder above.
 */
void annotations_protect_children(struct directory_apply *a,
				  const struct directory_mailbox *deleted);

/* The user was removed. Shared entries that the user wrote stay. */
void annotations_drop_user(struct directory_apply *a, uint64_t user);

#define ANNOTATIONS_OF_STEP 1000

/* Drops that many of them. False: there are no more, and none was dropped. */
bool annotations_trim_user(struct directory_apply *a, uint64_t user);

/* The mailbox `to` succeeds `from`. Entries that it has already stay. */
void annotations_move(struct directory_apply *a, uint64_t from, uint64_t to);

/*
 * INBOX was renamed, and `to` is the new one (RFC 5464 section 4.1). The
 * owner's entries are copied as far as the owner's total allows. Those of other
 * writers move, so that the owner cannot use up their totals.
 */
void annotations_keep_on_inbox(struct directory_apply *a, uint64_t from,
			       uint64_t to, uint64_t owner);

/* Checks the index and the totals against the entries. */
void annotations_verify(struct store_txn *txn, struct findings *findings);

#endif

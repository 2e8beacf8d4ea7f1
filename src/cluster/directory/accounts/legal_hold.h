/*
 * A hold on a user's mail (docs/design/expunged.md). The directory refuses what
 * would destroy the user's mailboxes, or give them to another owner.
 *
 * Messages are the mail group's (mailgroup_hold.h). Each change of the row
 * leaves a LEGAL_HOLD intent. Its runner sends the group the state that it
 * finds then, with the intent's id as the version.
 */
#ifndef CLUSTER_DIRECTORY_ACCOUNTS_LEGAL_HOLD_H
#define CLUSTER_DIRECTORY_ACCOUNTS_LEGAL_HOLD_H

#include "cluster/directory/directory.h"

#define LEGAL_HOLD_TEXT_MAX 256 /* bytes of a reason, or of a caller */

struct codec;
struct directory_apply;

/* The slices are borrowed from the transaction. */
struct legal_hold {
	uint64_t since_ms;
	uint64_t limit; /* bytes of deleted mail that it keeps at most */
	struct slice caller;
	struct slice reason;
};

/* False: the user is not on hold, and it reads as zeroes. */
bool legal_hold_find(struct store_txn *txn, uint64_t user_id,
		     struct legal_hold *hold_r);

bool legal_hold_is_on(struct store_txn *txn, uint64_t user_id);

/* If a hold keeps this deleted mailbox, its owner's id; otherwise 0. */
uint64_t legal_hold_keeper(struct store_txn *txn,
			   const struct directory_intent *intent);

/* Does a hold keep this deleted mailbox from going to the tree of `root`? */
static inline bool legal_hold_binds(struct store_txn *txn,
				    const struct directory_intent *intent,
				    uint64_t root)
{
	uint64_t keeper = legal_hold_keeper(txn, intent);

	return keeper != 0 && keeper != root;
}

/* The record has an id, a group, a root, a name and a special use. */
typedef void legal_hold_visit(void *arg,
			      const struct directory_mailbox *deleted);

/* Visits the deleted mailboxes that the user's hold keeps. */
void legal_hold_each_deleted(struct store_txn *txn,
			     const struct directory_user *user,
			     legal_hold_visit *visit, void *arg);

/* Finds one by its id. The rest of the record is that of its owner's INBOX. */
bool legal_hold_find_deleted(struct store_txn *txn, uint64_t id,
			     struct directory_mailbox *mailbox_r);

/* The INBOX of a user who is or was on hold. */
bool legal_hold_find_inbox(struct store_txn *txn, uint64_t user_id,
			   struct directory_mailbox *inbox_r);

/* Stored in logs. */
enum legal_hold_change {
	LEGAL_HOLD_PLACE = 1, /* an existing hold only takes a new reason */
	LEGAL_HOLD_PLACE_WITH_LIMIT = 2, /* and the limit */
	LEGAL_HOLD_END = 3,
};

/*
 * PROFILE_LEGAL_HOLD. CANNOT: a backend has the user. INUSE: the user is being
 * migrated or removed. GONE: the user is being erased.
 */
struct legal_hold_edit {
	enum legal_hold_change change;
	struct legal_hold hold;
};

/* ---- for the directory's own files ---- */

void legal_hold_edit_fields(struct codec *codec, struct legal_hold_edit *edit);
must_use enum err legal_hold_apply(struct directory_apply *a,
				   const struct directory_user *user,
				   const struct legal_hold_edit *edit);

#endif

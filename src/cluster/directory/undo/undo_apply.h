/*
 * The table UNDO, and what the directory's commands do to it. For the
 * directory's own files. Below FEATURE_UNDO nothing is written.
 */
#ifndef CLUSTER_DIRECTORY_UNDO_UNDO_APPLY_H
#define CLUSTER_DIRECTORY_UNDO_UNDO_APPLY_H

#include "base/feature/feature.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/undo/erasure.h"
#include "raft/apply/findings.h"

static inline bool undo_is_on(const struct directory_apply *a)
{
	return level_has(a->counters.feature_level, FEATURE_UNDO);
}

/* ---- undo_row.c ---- */

/* The first byte of a key. After the arrow: the fields of struct undo_row. */
enum undo_kind {
	UNDO_ACCOUNT = 'A',    /* user id -> INBOX id, group, name */
	UNDO_ERASED = 'E',     /* user id -> 0, 0, struct erasure */
	UNDO_FORGETTING = 'F', /* local part, user id -> order, step, name */
	UNDO_ROSTER = 'G',     /* kind, name -> log index, time */
	UNDO_ERASED_AS = 'I',  /* cluster, user id there -> erasure's id */
	UNDO_NAME = 'N',       /* user id -> 0, 0, name */
	UNDO_ORIGIN = 'O',     /* cluster, user id there -> user id here */
	UNDO_RIGHTS = 'P',     /* mailbox id, user id -> granted, denied */
	UNDO_RIGHTS_BY_USER = 'Q', /* user id, mailbox id */
	UNDO_REMOVED = 'R',        /* user id -> key version, stopped, name */
	UNDO_SAVED =
		'S', /* user id, number -> table, key length, key and value */
	UNDO_UIDLS = 'U',   /* deleted INBOX -> UIDVALIDITY, owner */
	UNDO_ERASING = 'W', /* user id, until the erasure ends */
};

struct undo_row {
	uint64_t first;
	uint64_t second;
	struct slice bytes;
};

/* Keys. undo_text_key puts ASCII letters into lower case. */
struct store_key undo_kind_key(enum undo_kind kind);
struct store_key undo_key(enum undo_kind kind, uint64_t id);
struct store_key undo_pair_key(enum undo_kind kind, uint64_t id,
			       uint64_t other);
struct store_key undo_text_key(enum undo_kind kind, struct slice text);

/* Single rows. An absent one reads as zeroes. */
bool undo_row_find(struct store_txn *txn, struct store_key key,
		   struct undo_row *row_r);
void undo_row_put(struct directory_apply *a, struct store_key key,
		  struct undo_row row);
void undo_row_del(struct directory_apply *a, struct store_key key);

/*
 * Of the rows whose key is `prefix` and a number, finds the next after
 * `*number` and updates that. The caller may write between calls.
 */
bool undo_row_next(struct store_txn *txn, struct store_key prefix,
		   uint64_t *number, struct undo_row *row_r);

/* The next row of a walk of the table. */
bool undo_row_step(struct directory_walk *walk, struct undo_row *row_r);

/* Lets undo_user_find find the user. */
void undo_note_name(struct directory_apply *a, uint64_t id, struct slice name);

/* ---- losses.c ---- */

/* Adds to the command's result. */
void undo_report(struct directory_apply *a, enum undo_loss loss,
		 struct slice name);

/* ---- accounts.c ---- */

/*
 * Call it before a user's rows are deleted. They are kept for as long as the
 * deleted mailbox `inbox`, unless that is 0. True: they are kept.
 */
bool undo_user_removed(struct directory_apply *a,
		       const struct directory_user *user, uint64_t inbox);

/* The mailbox of a PURGE intent is purged or undeleted: its account goes. */
void undo_account_release(struct directory_apply *a,
			  const struct directory_intent *intent);

/* ---- parked_rights.c ---- */

/* Between a user's removal and the end of its FORGET intent. */
void undo_forgetting_set(struct directory_apply *a, uint64_t id,
			 struct slice name, bool on);
bool undo_is_forgetting(struct store_txn *txn, uint64_t id, struct slice name);
struct store_key undo_forgetting_key(uint64_t id, struct slice name);

/* Could the two names be spellings of one user? */
bool undo_may_be_alike(struct slice a, struct slice b);

/*
 * A removed user's `identifier` is about to leave the mailbox's ACL. It is a
 * spelling of the user `meant`, if that is not 0.
 */
void undo_rights_park(struct directory_apply *a,
		      const struct directory_mailbox *mailbox,
		      struct slice identifier, uint64_t meant);

/*
 * The user returns under another name: parks the denials that deleted mailboxes
 * still have for a spelling of `former`.
 */
void undo_denials_follow(struct directory_apply *a, uint64_t user,
			 struct slice former);

/* Parks the rights of all users. Returns the rest of the ACL, in the arena. */
struct slice undo_rights_park_all(struct directory_apply *a,
				  const struct directory_mailbox *mailbox);

/* Puts a user's parked rights into the ACLs of the mailboxes that exist. */
void undo_rights_return(struct directory_apply *a, uint64_t user);

/* The same for one mailbox and a removed user, if the ACL has room. */
void undo_rights_return_early(struct directory_apply *a, uint64_t mailbox_id,
			      uint64_t user, struct slice name);

/* Copies parked rights to the mailbox `to`; those of users who exist apply. */
void undo_rights_copy(struct directory_apply *a, uint64_t from, uint64_t to);

/* A new mailbox has inherited an ACL: adds the denials that are parked there.
 */
void undo_denials_inherit(struct directory_apply *a, struct slice name,
			  uint64_t id);

/* What SET_ACL takes from a name, it also takes from its removed users. */
void undo_rights_withdraw(struct directory_apply *a,
			  const struct directory_set_acl *command);

/* Deletes the parked rights in a mailbox. */
void undo_rights_drop(struct directory_apply *a, uint64_t mailbox);

/* ---- returning.c ---- */

/*
 * Returns some rights of a removed user, and sets the result. False: nothing is
 * written, and the rest returns with the account. `name` is in the arena.
 */
bool undo_return_step(struct directory_apply *a, uint64_t user,
		      struct slice name);

/* Between the first step and undo_return_end, unless it is rolled back. */
bool undo_is_returning(struct store_txn *txn, uint64_t user, struct slice name);
void undo_return_end(struct directory_apply *a, uint64_t user,
		     struct slice name);

/* Could a user of this name get rights that steps have returned to another? */
bool undo_name_is_reserved(struct store_txn *txn, struct slice name);

/* ---- rosters.c ---- */

/* From now on the name means another alias, group or domain than before. */
void undo_roster_replaced(struct directory_apply *a, enum roster_kind kind,
			  struct slice name);

/* Leaves no trace of the name, unless it is an alias now. */
void undo_alias_forget(struct directory_apply *a, struct slice name);

/* A roster was renamed, and means what it meant. */
void undo_roster_moved(struct directory_apply *a, enum roster_kind kind,
		       struct slice from, struct slice to);

/* Of a right to send as a user, notes which users its names mean. */
void undo_grant_note(struct directory_apply *a,
		     const struct roster_entry *entry);

/* undo_membership_check for a user who is in `held` rosters of that kind. */
enum undo_loss undo_membership_check_counted(struct store_txn *txn,
					     const struct roster_entry *entry,
					     struct undo_since since,
					     size_t held);

/* Adds the sources of a membership that undo_membership_check has passed. */
void undo_membership_add(struct directory_apply *a, struct roster_entry entry);

/* ---- mailboxes.c ---- */

/* Completes the PURGE intent of a mailbox before that is written. */
void undo_mailbox_deleted(struct directory_apply *a,
			  const struct directory_mailbox *mailbox,
			  struct directory_intent *intent);

/* Follows the writing of `restore`, which moves mail out of `deleted`. */
void undo_mailbox_undeleted(struct directory_apply *a, uint64_t deleted,
			    struct directory_intent *restore);

/* Call it for every intent that ends. Its slices must be in the arena. */
void undo_intent_ended(struct directory_apply *a,
		       struct directory_intent intent);

/* ---- undo_verify.c ---- */

/* Checks the table, as a part of directory_verify. */
void undo_verify(struct store_txn *txn, struct findings *findings);

#endif

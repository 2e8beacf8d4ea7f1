/*
 * What the directory remembers so that undelete and restore follow the person
 * and not the name (docs/design/undo.md). Conventions of the commands are those
 * of directory_command.h.
 */
#ifndef CLUSTER_DIRECTORY_UNDO_UNDO_H
#define CLUSTER_DIRECTORY_UNDO_UNDO_H

#include "cluster/directory/accounts/people.h"

#define UNDO_CLUSTER_ID_MAX 64 /* bytes */

/* The root of an older PURGE intent whose owner is known to be removed. */
#define UNDO_OWNER_GONE UINT64_MAX

/* The step of a RESTORE intent whose messages keep their UIDs. */
#define UNDO_STEP_SAME_UIDS 1

/* The step of a FORGET intent that waits while the user's rights return. */
#define UNDO_STEP_RETURNING 1

/* ---- users by id ---- */

/*
 * Finds a user who was renamed, has returned or has parked rights. The name
 * lives until the next write. Other users are found by name only.
 */
bool undo_user_find(struct store_txn *txn, uint64_t id,
		    struct directory_user *user_r);

/* Was the user removed at FEATURE_UNDO or later, and is still? */
bool undo_user_is_removed(struct store_txn *txn, uint64_t id);

/* The same, while locked, disabled or dormant; from FEATURE_LOCKS on. */
bool undo_user_was_stopped(struct store_txn *txn, uint64_t id);

/* Can the removed user still be undeleted? */
bool undo_user_is_kept(struct store_txn *txn, uint64_t id);

/* May ACLs still have the rights of a removed user whose name is alike? */
bool undo_forgets_namesake(struct store_txn *txn, struct slice name,
			   struct slice default_domain);

/*
 * Appends `acl` without the grants of removed users that are not yet parked.
 * If `default_domain` is NULL, it could be any.
 */
void undo_add_lasting_acl(struct store_txn *txn, struct slice acl,
			  const struct slice *default_domain, struct buf *out);

/* The id here of the user `id` in backups of `cluster`; 0: none is recorded. */
uint64_t undo_origin_find(struct store_txn *txn, struct slice cluster,
			  uint64_t id);

/* Is any user of that cluster recorded? */
bool undo_origin_is_known(struct store_txn *txn, struct slice cluster);

/* ---- deleted mailboxes ---- */

enum undo_ownership {
	UNDO_NOT_OWNED,
	UNDO_PROBABLY_NOT_OWNED,
	UNDO_PROBABLY_OWNED,
	UNDO_OWNED,
};

/*
 * Did the mailbox of a PURGE intent belong to this user? It is uncertain if the
 * user was ever renamed and the deletion is from below FEATURE_UNDO.
 */
enum undo_ownership undo_ownership_of(struct store_txn *txn,
				      const struct directory_intent *intent,
				      const struct directory_user *user);

/* Is it the INBOX of a removed user whose account is kept? */
bool undo_keeps_account(struct store_txn *txn,
			const struct directory_intent *intent);

/* Would USER_UNDELETE bring back an administrator, a proxy or a server? */
bool undo_keeps_privileges(struct store_txn *txn, uint64_t intent);

/* ---- what cannot return ---- */

/* A point in the past. With neither field, nothing has changed since. */
struct undo_since {
	uint64_t index;   /* of the directory's log; 0: unknown */
	uint64_t time_ms; /* used without an index */
};

/* Stored in results. */
enum undo_loss {
	UNDO_NO_LOSS = 0,
	UNDO_ALIAS_TAKEN = 1,
	UNDO_GROUP_REPLACED = 2,
	UNDO_DOMAIN_REMOVED = 3,
	UNDO_ROSTER_FULL = 4,
	UNDO_ACL_ENTRY_GONE = 5,
	UNDO_ACL_FULL = 6,
	UNDO_BACKEND_REMOVED = 7,
	UNDO_MAILBOX_REPLACED = 8,
	UNDO_MORE_LOSSES = 9,
	UNDO_GRANT_GONE = 10,
};

/* Why a membership that existed at `since` cannot return, if it cannot. */
enum undo_loss undo_membership_check(struct store_txn *txn,
				     const struct roster_entry *entry,
				     struct undo_since since);

/*
 * A name with an '@' as it is now, in `arena`, if its domain was renamed after
 * `since`. Otherwise, and if a user still has it, `name` itself.
 */
struct slice undo_follow_domain(struct store_txn *txn, struct slice name,
				struct undo_since since, struct arena *arena);

/* The same for both names of a membership. */
void undo_membership_follow(struct store_txn *txn, struct roster_entry *entry,
			    struct undo_since since, struct arena *arena);

/* Is the ACL identifier a group that was dissolved or founded since? */
bool undo_group_was_replaced(struct store_txn *txn, struct slice identifier,
			     struct undo_since since);

/* Appends a sentence about the alias, group, mailbox or the like `name`. */
void undo_loss_describe(enum undo_loss loss, struct slice name,
			struct buf *out);

/*
 * The results of UNDELETE, USER_UNDELETE and USER_RESTORE list losses. Takes
 * the next one off `payload` and appends its sentence; false: none is left.
 */
bool undo_loss_next(struct slice *payload, struct buf *out);

/* ---- commands ---- */

/*
 * With `in_steps`, USER_UNDELETE and USER_RESTORE may return only the rights in
 * so many ACLs. They then have this result, which lists no loss, and must be
 * repeated.
 */
#define UNDO_RETURN_ACLS_MAX 200
#define UNDO_RESULT_MORE SLICE_LIT("\0")

/*
 * Brings back the account that was removed with the INBOX of this PURGE intent,
 * under its id and without mailboxes.
 *
 * NOTFOUND: it is not kept; EXISTS: the name is in use; INUSE: the removal has
 * not finished.
 */
struct directory_user_undelete {
	uint64_t intent;
	/*
	 * Nor rights as an administrator, proxy or server. From FEATURE_DORMANT
	 * on, the account is then dormant.
	 */
	bool no_password;
	bool in_steps;
};

/*
 * Adds a user from a backup, and records who that is.
 *
 * STALE: `id` is no removed user; INUSE: the removal has not finished;
 * EXPIRED: the user is erased; and the refusals of USER_ADD.
 */
struct directory_user_restore {
	struct slice cluster; /* of the backup */
	uint64_t backup_id;   /* the user's id there */
	uint64_t id; /* of a removed user, to be used again; 0: a new one */
	bool inbox;
	bool exists;      /* add no user, only record who it is */
	struct slice add; /* the body of a USER_ADD */
	bool in_steps;
};

/*
 * Adds a membership from a backup. Unlike with ROSTER_EDIT, the first member
 * continues the roster of that name. NOTFOUND: no such user; LIMIT.
 */
struct directory_roster_rejoin {
	struct roster_entry entry;
};

/*
 * Denies rights from when a removed user returns, or at once if that has
 * happened. NOTFOUND: no such mailbox or user.
 */
struct directory_denial_park {
	uint64_t mailbox;
	uint64_t user;
	uint64_t rights;
};

/* Would the command change nothing? */
bool undo_denial_is_parked(struct store_txn *txn,
			   const struct directory_denial_park *denial);

/*
 * A USER_FORGET, with its result, that says whose rights it parks: apply cannot
 * tell which user another spelling of a name means.
 */
struct directory_rights_park {
	struct slice identifier;
	uint64_t user;
};

/* For the proposer: may the user who gets this name return `in_steps`? */
bool undo_may_return_in_steps(struct store_txn *txn, struct slice name,
			      struct slice default_domain);

#endif

/*
 * What the directory can be asked to do: commands, their octets, their results.
 *
 * An encoder appends the body of a command to `out` and checks every limit:
 * what it lets through applies without a store error (architecture.md F9). On
 * an error nothing was appended. A decoder checks the same again, so that a
 * leader or a replica needs to trust nobody; what it gives borrows from the
 * body. Encoders borrow everything.
 *
 * Refusals named below are recorded as the command's answer; those of damaged
 * bodies are ERR_SYNTAX, ERR_INVALID or ERR_LIMIT.
 *
 * Commands that come from a client's view name a mailbox by name *and* by the
 * id whose rights were checked: another mailbox under this name, or one that
 * has gone into quarantine, is ERR_STALE, and the flow starts again. Id 0 asks
 * for no check.
 */
#ifndef CLUSTER_DIRECTORY_COMMAND_H
#define CLUSTER_DIRECTORY_COMMAND_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/exhaustive.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/mailboxes/default_folders.h"
#include "cluster/directory/directory.h"
#include "raft/apply/codec.h"

/* A command's effect on space. A full group refuses what GROWS. */
enum directory_space {
	DIRECTORY_SPACE_GROWS,
	DIRECTORY_SPACE_FREES,             /* or it must never be refused */
	DIRECTORY_SPACE_KEEPS,             /* small, and needed to make room */
	DIRECTORY_SPACE_KEEPS_IF_TRASH,    /* CREATE of a Trash; else GROWS */
	DIRECTORY_SPACE_KEEPS_IF_REVOKING, /* SET_ACL likewise */
	DIRECTORY_SPACE_KEEPS_IF_REMOVING, /* ANNOTATE likewise */
};

/*
 * The table of the directory's commands. Add rows at the end: numbers are
 * stored in logs and never change. See CONTRIBUTING.md.
 *
 *   kind      DIRECTORY_kind
 *   number    in the log and on the wire
 *   level     the cluster's feature level from which it may be proposed
 *   space     enum directory_space
 *   x         its body is a struct directory_x, with the layout
 *             directory_x_fields, and directory_apply_x applies it
 *
 * A row ALSO shares those three with a row X. Log lines and log dumps name a
 * command by its kind.
 *
 * QUARANTINE has level 4 because level 3 lacked its HIDDEN form.
 */
/* clang-format off */
#define DIRECTORY_COMMAND_LIST(X, ALSO)                        \
	X(CREATE, 64, 1, KEEPS_IF_TRASH, create)               \
	X(DELETE, 65, 1, FREES, delete)                        \
	X(RENAME, 66, 1, KEEPS, rename)                        \
	X(SET_ACL, 67, 1, KEEPS_IF_REVOKING, set_acl)          \
	X(SET_USE, 68, 1, GROWS, set_use)                      \
	X(SUBSCRIBE, 69, 1, KEEPS, subscribe)                  \
	X(USER_ADD, 70, 1, GROWS, user_add)                    \
	X(USER_SET, 71, 1, KEEPS, user_set)                    \
	X(USER_REMOVE, 72, 1, FREES, user_remove)              \
	X(USER_FORGET, 73, 1, FREES, user_forget)              \
	X(MEMBER_ADD, 74, 1, GROWS, member_add)                \
	X(GROUP_PUT, 75, 1, FREES, group_put)                  \
	X(SETTING_PUT, 76, 1, GROWS, setting_put)              \
	X(INTENT_STEP, 77, 1, FREES, intent_step)              \
	X(MEMBER_SET, 78, 1, FREES, member_set)                \
	X(TOKEN_PUT, 79, 1, KEEPS, token_put)                  \
	X(TOKEN_DROP, 80, 1, FREES, token_drop)                \
	X(JOIN, 81, 1, KEEPS, join)                            \
	X(FEATURE_RAISE, 82, 1, KEEPS, feature_raise)          \
	X(FOREIGN_PUT, 83, 2, GROWS, foreign_put)              \
	X(FOREIGN_DROP, 84, 2, FREES, foreign_drop)            \
	X(GRANT_PUT, 85, 2, GROWS, grant_put)                  \
	X(GRANT_DROP, 86, 2, KEEPS, grant_drop)                \
	X(FOREIGN_LOAD, 87, 2, GROWS, foreign_load)            \
	X(QUARANTINE, 88, 4, KEEPS, quarantine)                \
	ALSO(LOGIN_ADD, 89, 4, GROWS, user_add)                \
	X(UNDELETE, 90, 5, KEEPS, undelete)                    \
	X(PURGE, 91, 5, FREES, purge)                          \
	X(BACKEND_PUT, 92, 6, KEEPS, backend_put)              \
	X(BACKEND_DROP, 93, 6, FREES, backend_drop)            \
	X(ACCOUNT_SET, 94, 6, KEEPS, account_set)              \
	X(MIGRATION_BEGIN, 95, 6, GROWS, migration_begin)      \
	X(MIGRATION_STAGE, 96, 6, GROWS, migration_stage)      \
	X(MIGRATION_HOLD, 97, 6, FREES, migration_hold)        \
	X(MIGRATION_SWITCH, 98, 6, KEEPS, migration_switch)    \
	X(MIGRATION_ABORT, 99, 6, FREES, migration_abort)      \
	X(MOVE_USER, 100, 6, FREES, move_user)                 \
	X(ROSTER_EDIT, 101, 7, KEEPS, roster_edit)             \
	X(ROSTER_SYNC, 102, 7, KEEPS, roster_sync)             \
	X(DOMAIN_SET, 103, 7, KEEPS, domain_set)               \
	X(USER_RENAME, 104, 7, KEEPS, user_rename)             \
	X(LOGINS_NOTE, 105, 7, GROWS, logins_note)             \
	X(SCRIPT_PUT, 106, 8, GROWS, script_put)               \
	X(SCRIPT_DELETE, 107, 8, FREES, script_delete)         \
	X(SCRIPT_RENAME, 108, 8, KEEPS, script_rename)         \
	X(SCRIPT_ACTIVATE, 109, 8, KEEPS, script_activate)     \
	X(UIDLS_PUT, 110, 8, GROWS, uidls_put)                 \
	X(ANNOTATE, 111, 8, KEEPS_IF_REMOVING, annotate)       \
	X(COLLECTION_CREATE, 112, 8, GROWS, collection_create) \
	X(ACL_PUT, 113, 8, KEEPS, acl_put)                     \
	X(USER_UNDELETE, 114, 11, KEEPS, user_undelete)        \
	X(USER_RESTORE, 115, 11, GROWS, user_restore)          \
	X(ROSTER_REJOIN, 116, 11, KEEPS, roster_rejoin)        \
	X(RECEIPTS, 117, 11, KEEPS, receipts)                  \
	X(DENIAL_PARK, 118, 11, KEEPS, denial_park)            \
	X(UIDLS_SWAP, 119, 11, GROWS, uidls_swap)              \
	X(RIGHTS_PARK, 120, 11, FREES, rights_park)            \
	X(GROUPS_CHANGE, 121, 12, KEEPS, groups_change)        \
	ALSO(GUEST_ADD, 122, 12, GROWS, user_add)              \
	X(OLD_COPY_PUT, 123, 12, GROWS, old_copy_put)          \
	X(MOVE_SHARED, 124, 15, FREES, move_shared)            \
	X(PROFILE_EDIT, 125, 16, KEEPS, profile_edit)          \
	X(EVENTS, 126, 16, FREES, events)                      \
	X(MOVE_FOLDERS, 127, 23, KEEPS, move_folders)          \
	X(SECRETS_EDIT, 1024, 27, KEEPS, secrets_edit)         \
	X(USER_ERASE, 1025, 27, FREES, user_erase)             \
	X(SENDING, 1026, 27, KEEPS, sending)                   \
	X(DOMAIN_RENAME, 1027, 27, KEEPS, domain_rename)
/* clang-format on */

enum directory_command_kind {
#define X(kind, number, ...) DIRECTORY_##kind = (number),
	DIRECTORY_COMMAND_LIST(X, X)
#undef X
};

/*
 * The numbers are 64 to 127, and then 1024 and above. Those between belong to
 * the mail groups.
 */
#define DIRECTORY_LOW_COUNT 64u
#define DIRECTORY_HIGH_FIRST 1024u

/* The number of the command in a row of the table, counted from 0. */
#define DIRECTORY_KIND_OF_ROW(row)                                         \
	((uint16_t)((row) < DIRECTORY_LOW_COUNT                            \
			    ? COMMAND_FSM_FIRST + (row)                    \
			    : DIRECTORY_HIGH_FIRST - DIRECTORY_LOW_COUNT + \
				      (row)))

enum {
#define X(kind, ...) DIRECTORY_ROW_##kind,
	DIRECTORY_COMMAND_LIST(X, X)
#undef X
	DIRECTORY_COMMAND_COUNT,
};

/* The command's row in the table; false if the directory has no such kind. */
must_use bool directory_command_row(uint16_t kind, size_t *row_r);

#define DIRECTORY_COMMAND_VERSION 1

/* The level column of the table; UINT32_MAX for an unknown kind. */
uint32_t directory_command_level(uint16_t kind);

/* ERR_NONE: the body is one that an encoder could have made (leader, F9). */
must_use enum err directory_command_check(uint16_t kind, uint8_t version,
					  struct slice body);

/* "CREATE", for logs; NULL: not the directory's. */
const char *directory_command_name(uint16_t kind);

/* Appends the fields that `log dump` shows. On an error, nothing is appended.
 */
must_use enum err directory_command_print(uint16_t kind, struct slice body,
					  struct buf *json);

/* ---- CREATE ---- */

/* A bit of `privacy`: below an existing mailbox, no superiors are created. */
#define DIRECTORY_NO_SUPERIORS (1 << 3)

/* Another, from FEATURE_ACCOUNT_BOUNDS: tree_bounds.h may refuse it. */
#define DIRECTORY_BOUNDED (1 << 5)

/* Another, of RENAME, from FEATURE_FOLDER_MOVES: "anyone" keeps only p. */
#define DIRECTORY_NO_ANYONE (1 << 6)

/* Which new mailboxes inherit no ACL, so that only their owner has rights. */
enum directory_private {
	DIRECTORY_PRIVATE_TOP =
		1 << 0, /* those that would inherit beside INBOX */
	/* Missing superiors in a user's tree, or above a renamed mailbox. */
	DIRECTORY_PRIVATE_SUPERIORS = 1 << 1,
	DIRECTORY_PRIVATE_ALL = 1 << 2,
};

/*
 * Makes a mailbox and those superior ones that are missing (RFC 9051 6.3.4):
 * real, selectable ones. Its list is a copy of the nearest superior's; with
 * none, the owner has all rights, and a shared one gets `acl`.
 *
 * EXISTS; NONEXISTENT_PARENT: there is no such user; CANNOT: the special use
 * is taken or is not for shared mailboxes; INUSE: the tree is moving;
 * UNAVAILABLE: there is no group for a new shared tree; LIMIT: mailboxes_max,
 * or no UIDVALIDITY is left.
 */
struct directory_create {
	struct slice name;
	uint8_t special_use;
	struct slice acl;       /* of a new shared root; may be empty */
	uint32_t group;         /* of a new shared root; 0: apply chooses */
	uint32_t mailboxes_max; /* in a user's tree; 0: no limit */
	uint8_t privacy;        /* enum directory_private */
	/*
	 * From FEATURE_PARENT. Unless it is 0, the new name must be below the
	 * mailbox with this id; else INUSE.
	 */
	uint64_t parent;
};

struct directory_create_result {
	uint64_t id;
	uint64_t root;
	uint32_t group;
	uint32_t uidvalidity;
	uint32_t made; /* with the superiors */
};

/* ---- DELETE ---- */

/*
 * Frees the name at once and leaves a PURGE intent for the data. Inferiors
 * stay; the name shows as \NonExistent then. Subscriptions stay.
 *
 * NOTFOUND; HASCHILDREN: it is such a name already; STALE; CANNOT: foreign;
 * INUSE: moving.
 */
struct directory_delete {
	struct slice name;
	uint64_t id;
	uint64_t keep_ms; /* the data is kept so long for undelete */
	/*
	 * From FEATURE_LATE_MAIL on: the intent begins with CHECK.
	 * INUSE: mail is being restored into it.
	 */
	bool was_empty;
	/* From FEATURE_FOLDER_DELETERS on: the text of mailgroup_kept.h. */
	struct slice deleter;
};

struct directory_delete_result {
	uint64_t id;
	uint64_t intent;
	uint32_t group;
};

/* ---- UNDELETE, PURGE ---- */

/*
 * Makes a new mailbox `name` for the mail that the PURGE intent keeps, and
 * replaces that intent by one to RESTORE the mail into it. Missing superiors
 * are not made: they may be undeleted later. In the same tree the mailbox gets
 * its special use and its ACL back, without users who were removed since.
 *
 * An intent from below FEATURE_UNDELETE may keep several mailboxes but
 * only the first name; the others become `name`.recovered-ID.
 *
 * An empty `name` is for an intent at the step CHECK; otherwise it gets STALE.
 * The mailbox takes its old name or, if that is in use, NAME.recovered-ID.
 * NONEXISTENT_PARENT then also means that another user has the owner's name.
 *
 * NOTFOUND: no such intent; EXPIRED: its mail is no longer kept; EXISTS;
 * NONEXISTENT_PARENT: no such user; CANNOT: `name` belongs to another group or
 * server; INUSE: moving, or still being restored; LIMIT.
 */
struct directory_undelete {
	uint64_t intent;
	struct slice name;
};

/* Replaces a PURGE intent by one that is due at once. NOTFOUND. */
struct directory_purge {
	uint64_t intent;
};

/* ---- RENAME ---- */

/*
 * Renames a mailbox with all below it, or INBOX without them: then the new
 * name gets the old id and INBOX a new mailbox (RFC 9051 6.3.6). Missing
 * superiors of the new name are made. Subscriptions stay. From
 * FEATURE_FOLDER_MOVES, a new owner who could not read a mailbox gets all
 * rights in it, by an entry for "owner".
 *
 * NOTFOUND; EXISTS: the new name, or one below it that would be met; STALE;
 * CANNOT: below itself, to another group, INBOX to another user's tree, or
 * with foreign mailboxes in the tree (the payload lists up to 100 of them, as
 * many as it has room for);
 * LIMIT: a name would be too long, or the tree has more than
 * DIRECTORY_TREE_MAX mailboxes; INUSE: moving.
 */
struct directory_rename {
	struct slice from;
	struct slice to;
	uint64_t id;     /* of `from`; 0 also where only inferiors exist */
	uint8_t privacy; /* enum directory_private */
	uint64_t parent; /* as in CREATE */
};

/*
 * MOVE_FOLDERS begins a RENAME into a tree of another group. With `deleted`, it
 * brings that deleted mailbox to the group of `rename.to`, for an UNDELETE.
 * RENAME's refusals, and STALE: the group is the same. MOVED: another move is
 * in the way for now.
 */
struct directory_move_folders {
	struct slice actor; /* a user; empty: an administrator's command */
	uint64_t deleted;   /* a PURGE intent, or 0 */
	struct directory_rename rename;
};

/* The move has switched if `mailbox` has that root. */
struct directory_move_folders_result {
	uint64_t move;
	uint64_t mailbox;
	uint64_t root;
};

struct directory_rename_result {
	uint64_t id;       /* of the renamed mailbox; 0: it had no record */
	uint32_t renamed;  /* mailboxes */
	uint64_t inbox_id; /* of the new INBOX, or 0 */
};

#define DIRECTORY_FOREIGN_LIST_MAX 100

/* ---- SET_ACL, SET_USE ---- */

/* NOTFOUND: no mailbox of ours has this id; LIMIT: the list is full. */
struct directory_set_acl {
	uint64_t id;
	struct acl_entry entry;
	enum acl_change change;
	bool bounded; /* as DIRECTORY_BOUNDED */
};

/* Replaces the special uses. NOTFOUND, as above; CANNOT: taken, or shared. */
struct directory_set_use {
	uint64_t id;
	uint8_t special_use;
};

/* ---- QUARANTINE ---- */

enum directory_quarantine_how {
	DIRECTORY_BRING_BACK = 0,
	DIRECTORY_KEEP_AWAY = 1,
	DIRECTORY_HIDE = 2,    /* until reconciling has looked again */
	DIRECTORY_CONFIRM = 3, /* it has: what is hidden stays away */
};

/*
 * Takes a mailbox out of the names with all that it holds, or brings it back as
 * it was. Doing it twice is done. NOTFOUND: no mailbox of ours has this id;
 * INUSE: moving; STALE: what is to be confirmed has come back.
 *
 * Its record stays, and with it the name (CREATE: EXISTS), its special uses and
 * what it counts to quotas. A RENAME of its tree and the removal of its user
 * take it along as they do the others; DELETE with id 0 deletes it. Mail that
 * was under way when it went still comes in, and is kept.
 */
struct directory_quarantine {
	uint64_t id;
	enum directory_quarantine_how how;
};

/* ---- SUBSCRIBE ---- */

/*
 * A name may be subscribed that does not exist (RFC 9051 6.3.7). Doing it
 * twice, or taking away what is not there, is done. NOTFOUND: no such user;
 * LIMIT: DIRECTORY_SUBSCRIPTIONS_MAX.
 */
struct directory_subscribe {
	struct slice user;
	struct slice name;
	bool subscribed; /* false: UNSUBSCRIBE */
};

/* ---- mailboxes of foreign servers ---- */

/* RFC 3656 sections 4.9, 4.1 and 4.3. */
enum directory_foreign_change {
	DIRECTORY_FOREIGN_RESERVE = 1,
	DIRECTORY_FOREIGN_ACTIVATE = 2,
	DIRECTORY_FOREIGN_DEACTIVATE = 3, /* to reserved */
};

/*
 * What `user` says of a mailbox of the server that `location` names. To say it
 * again is done.
 *
 * DENIED: he has no grant for this server. EXISTS: it is one of ours or of
 * another server; but who ACTIVATEs gets what that one has only reserved, and
 * the authoritative all but a name to RESERVE. NOTFOUND: nobody has what is to
 * be deactivated. CANNOT: it is in a shared tree of ours: such a tree is here
 * or elsewhere as a whole, else nobody knew where a new folder belongs. In the
 * tree of a user, whose record says it, there may be both.
 */
struct directory_foreign_put {
	struct slice user;
	struct slice name;
	struct slice location;
	enum directory_foreign_change change;
	struct slice acl; /* of ACTIVATE */
};

/*
 * Frees the name. NOTFOUND; DENIED: it is ours, or he has no grant for the
 * server that has it.
 */
struct directory_foreign_drop {
	struct slice user;
	struct slice name;
};

/* Names in one FOREIGN_LOAD: apply is not held up by more. */
#define DIRECTORY_LOAD_MAX 1000

/* Of a list of names: what is known of one. */
struct directory_foreign_row {
	struct slice name;
	bool gone;     /* the rest is empty */
	bool reserved; /* it has no rights then */
	struct slice location;
	struct slice acl;
};

/*
 * What another master, or a copy of its list, says of many names: the word of
 * an administrator, who needs no grant and has all authority. What FOREIGN_PUT
 * refuses to such a user is passed over here, and told in the result.
 */
struct directory_foreign_load {
	uint32_t count;
	struct slice rows; /* of directory_foreign_row_add */
};

struct directory_foreign_load_result {
	struct slice
		refused; /* a bit for each row, the lowest first; or none */
	uint32_t changed;
};

/*
 * Appends a row. ERR_INVALID, ERR_LIMIT: no name, location or list that the
 * directory can have; nothing was appended.
 */
must_use enum err
directory_foreign_row_add(const struct directory_foreign_row *row,
			  struct buf *rows);

/* Cuts the first one off; false: there is none that could be read. */
bool directory_foreign_row_next(struct slice *rows,
				struct directory_foreign_row *row_r);

/* Was the n-th row refused? */
static inline bool
directory_load_has_refused(const struct directory_foreign_load_result *result,
			   uint32_t n)
{
	return n / 8 < result->refused.len &&
	       result->refused.data[n / 8] >> n % 8 & 1;
}

/* Replaces the user's grant. NOTFOUND: there is no such user. */
struct directory_grant_put {
	struct directory_grant grant;
};

/* NOTFOUND: he has none. */
struct directory_grant_drop {
	struct slice user;
};

/* ---- users ---- */

/*
 * Adds a user and his INBOX. EXISTS; UNAVAILABLE: no group takes homes;
 * NOTFOUND: the group named does not exist; INUSE: one of this name was removed
 * and is still in more lists than can be forgotten at once.
 *
 * LOGIN_ADD is the same without a mailbox: for servers of a murder, and others
 * who only log in. A foreign server may have or get the name of his INBOX.
 */
struct directory_user_add {
	struct slice name;
	struct directory_keys keys; /* their version is not looked at */
	bool enabled;
	bool no_login;         /* from FEATURE_NO_LOGIN */
	bool dormant;          /* from FEATURE_DORMANT */
	bool locked;           /* from FEATURE_LOCKS */
	uint32_t group;        /* 0: the one with the least weight */
	uint64_t quota_octets; /* quota.h */
	uint64_t quota_messages;
	struct default_folders folders;
	bool has_profile; /* from FEATURE_ADD_WITH_PROFILE: these two */
	struct slice full_name;
	uint8_t disabled; /* enum protocol */
};

struct directory_user_add_result {
	uint64_t id;
	uint64_t inbox_id; /* 0: he has none */
	uint32_t group;
	uint32_t uidvalidity; /* of INBOX */
};

enum directory_user_field {
	DIRECTORY_USER_KEYS = 1 << 0,
	DIRECTORY_USER_ENABLED = 1 << 1,
	DIRECTORY_USER_QUOTA = 1 << 2,
	/*
	 * From FEATURE_HASHES: `keys` replace the hash of their
	 * version, which stays, as the password is the same. Else STALE.
	 */
	DIRECTORY_USER_UPGRADE = 1 << 3,
	DIRECTORY_USER_NO_LOGIN = 1 << 4,
	DIRECTORY_USER_DORMANT = 1 << 5, /* from FEATURE_DORMANT */
	DIRECTORY_USER_LOCKED = 1 << 6,  /* from FEATURE_LOCKS */
};

/* Changes the named fields. NOTFOUND. The key version grows by one. */
struct directory_user_set {
	struct slice name;
	uint8_t fields;             /* enum directory_user_field */
	struct directory_keys keys; /* without iterations: taken away */
	bool enabled;
	bool no_login; /* from FEATURE_NO_LOGIN */
	bool dormant;
	bool locked;
	uint64_t quota_octets;
	uint64_t quota_messages;
};

/*
 * Removes a user with all his mailboxes and subscriptions; leaves PURGE intents
 * and one to FORGET him in the lists of others. NOTFOUND; INUSE: moving; LIMIT:
 * more than DIRECTORY_TREE_MAX mailboxes; CANNOT: foreign ones among them. Who
 * has none here leaves those alone.
 */
struct directory_user_remove {
	struct slice name;
	uint64_t keep_ms;
	/*
	 * From FEATURE_ACCOUNT_BOUNDS: of a large tree it deletes only some
	 * folders, and the result has `more`. Repeat it then with the `id` of
	 * the result; NOTFOUND if the name has another.
	 */
	bool in_steps;
	uint64_t id;
};

struct directory_user_remove_result {
	uint64_t id;
	uint32_t group;
	uint32_t mailboxes; /* of all steps so far */
	bool more;
};

/*
 * Takes `identifier` out of up to COMMAND_ROWS_MAX lists: repeated by the
 * FORGET flow until nothing is left. When a user of this name was added again
 * meanwhile, it was done then: nothing is left to do.
 */
struct directory_user_forget {
	struct slice identifier;
};

struct directory_user_forget_result {
	uint32_t changed;
	bool more;
};

/* ---- foreign backends and accounts ---- */

/*
 * Adds a backend (epoch 0), or replaces the record that has this epoch.
 *
 * EXISTS; NOTFOUND; STALE: another epoch; INUSE: another backend is the
 * default; LIMIT: DIRECTORY_BACKENDS_MAX.
 */
struct directory_backend_put {
	struct directory_backend backend;
};

/* NOTFOUND; INUSE: a user is assigned to it, or a migration reads it. */
struct directory_backend_drop {
	struct slice name;
};

enum directory_account_field {
	DIRECTORY_ACCOUNT_BACKEND = 1 << 0,
	DIRECTORY_ACCOUNT_PROXY = 1 << 1,
	DIRECTORY_ACCOUNT_ADMIN = 1 << 2,
	DIRECTORY_ACCOUNT_HIDE = 1 << 3, /* the user may have local mailboxes */
	DIRECTORY_ACCOUNT_LEARN = 1 << 4,     /* `keys` are given */
	DIRECTORY_ACCOUNT_OLD_LOGIN = 1 << 5, /* FEATURE_OLD_LOGIN */
};

/*
 * Changes the named fields of a user's account record. An unknown user who is
 * assigned to a backend is added as by LOGIN_ADD, without a password. A user
 * whose assignment ends gets an INBOX if there is none.
 *
 * LEARN stores the keys of a password that a backend has accepted. An unknown
 * user is added with the keys and the named fields. Of an existing user only
 * the keys and OLD_LOGIN change, and only if the stored ones still have
 * `keys.version`. The account's `learned` becomes their new version.
 *
 * NOTFOUND: no such user; NONEXISTENT_PARENT: no such backend; HASCHILDREN: the
 * user has local mailboxes, and HIDE is not set; STALE: the keys have changed;
 * INUSE: the user is being migrated; and the refusals of LOGIN_ADD.
 */
struct directory_account_set {
	uint8_t fields; /* enum directory_account_field */
	struct directory_account account;
	struct directory_keys keys;
	struct default_folders folders; /* made with an INBOX */
};

/* ---- members ---- */

/*
 * Adds a member without a token: the first of a cluster. Its node, epoch and
 * replicas are not looked at. EXISTS: another one has the name; INUSE: a key
 * is that of another one, also of one that was removed; CANNOT: its program is
 * too old for the cluster, it comes as removed or with a successor; LIMIT:
 * DIRECTORY_NODES_MAX.
 */
struct directory_member_add {
	struct directory_member member;
};

struct directory_member_add_result {
	uint32_t node;
};

enum directory_member_field {
	DIRECTORY_MEMBER_ROLES = 1 << 0,
	DIRECTORY_MEMBER_ZONE = 1 << 1,
	DIRECTORY_MEMBER_WEIGHT = 1 << 2,
	DIRECTORY_MEMBER_STATE = 1 << 3, /* and successor */
	DIRECTORY_MEMBER_ADDRESSES = 1 << 4,
	DIRECTORY_MEMBER_FEATURE_LEVEL = 1 << 5,
	DIRECTORY_MEMBER_KEYS = 1 << 6, /* both */
};

/*
 * Changes the named fields of member.node, whose record must still have
 * member.epoch. A member that becomes REMOVED leaves intents to FENCE it in
 * every group, and stays removed.
 *
 * A key is changed in three steps, so that nobody is locked out: the next key
 * is added, the node begins to use it, the old one is dropped (the next one
 * becomes key_hash). So old and new keys must have one in common.
 *
 * NOTFOUND; STALE: another epoch; CANNOT: it was removed, or would be the last
 * master that goes, its program would be too old for the cluster, no key is in
 * common, or the successor is none; INUSE: a key is that of another member,
 * also of one that was removed.
 */
struct directory_member_set {
	uint8_t fields;                 /* enum directory_member_field */
	struct directory_member member; /* others are left out */
};

struct directory_member_set_result {
	uint64_t epoch;
};

/*
 * Lets who knows the secret become a member of this name, until expires_at_ms
 * by this command's clock. Tokens that ended long ago go.
 *
 * EXISTS: this hash has a token; EXPIRED: it would be already; LIMIT: more
 * than DIRECTORY_TOKEN_LIFE_MAX_MS, or DIRECTORY_TOKENS_MAX are open.
 */
struct directory_token_put {
	struct directory_token token; /* its node is not looked at */
};

/* NOTFOUND. A used one may go, too; the member stays. */
struct directory_token_drop {
	struct sha256 hash;
};

/*
 * Makes who knows a token's secret a member, active at once, with the token's
 * name, roles, zone and weight. The token is used then; the same joiner (by
 * its key) gets the same answer again, as his first may have been lost.
 *
 * NOTFOUND: no token has this secret; EXPIRED: by this command's clock; DENIED:
 * it was used by another key, is for another name, or its member was removed;
 * EXISTS: another member has the name; INUSE: the key is that of another
 * member, also of one that was removed; CANNOT: its program is too old for the
 * cluster.
 */
struct directory_join {
	struct slice secret;
	struct slice name; /* must be the token's, in any case of letters */
	struct slice key_hash;
	struct slice addresses[DIRECTORY_ADDRESSES_MAX]; /* at least one */
	unsigned address_count;
	uint32_t feature_level;
};

struct directory_join_result {
	uint32_t node;
	uint8_t roles;
	uint32_t feature_level; /* the cluster's */
};

/*
 * Raises the cluster's feature level, as all members can. STALE: it is there
 * already, or above; CANNOT: a member that was not removed cannot.
 */
struct directory_feature_raise {
	uint32_t level;
};

/* ---- groups, settings, intents ---- */

/*
 * Adds a group (its number is given), or changes one, whose record must still
 * have this epoch. `homes` is not looked at.
 *
 * A replica with raft id 0 is new and gets one, which was never used; others
 * must be those of the record. One replica may come, go or change at a time.
 * A group without a record may come with raft ids of its own choice, as the
 * first node makes groups before they are recorded. Group 0 needs no adding:
 * until it has a record its epoch is 0.
 *
 * NOTFOUND: no such group, or no such member; STALE: another epoch; CANNOT: a
 * replica that is none of the record's, two of one node, more than one change,
 * or a new one on a member that was removed; LIMIT: DIRECTORY_GROUPS_MAX.
 */
struct directory_group_put {
	bool add;
	struct directory_group group;
};

struct directory_group_put_result {
	uint32_t group;
	uint64_t epoch;
	uint64_t raft_id; /* of the new replica (the last); 0: none came */
};

/* An empty value deletes the setting. */
struct directory_setting_put {
	struct slice name;
	struct slice value;
};

/* The intent's next step, or its end. NOTFOUND; STALE: its step differs. */
struct directory_intent_step {
	uint64_t id;
	uint8_t from;
	uint8_t to;
	bool end; /* done: the intent goes */
};

/* ---- octets ---- */

/* The encoder and the decoder of each row. */
#define X(kind, number, level, space, x)                               \
	struct directory_##x;                                          \
	must_use enum err directory_##x##_encode(                      \
		const struct directory_##x *command, struct buf *out); \
	must_use enum err directory_##x##_decode(                      \
		struct slice body, struct directory_##x *command_r);
DIRECTORY_COMMAND_LIST(X, COMMAND_ROW_SKIP)
#undef X

/* Payloads of commands that were done; the others' are empty. */
COMMAND_RESULT(directory_create);
COMMAND_RESULT(directory_delete);
COMMAND_RESULT(directory_rename);
COMMAND_RESULT(directory_move_folders);
COMMAND_RESULT(directory_user_add);
COMMAND_RESULT(directory_user_remove);
COMMAND_RESULT(directory_user_forget);
COMMAND_RESULT(directory_member_add);
COMMAND_RESULT(directory_member_set);
COMMAND_RESULT(directory_join);
COMMAND_RESULT(directory_group_put);
COMMAND_RESULT(directory_foreign_load);

#endif

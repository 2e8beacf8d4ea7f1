/*
 * Migrations in the directory: their records and commands
 * (docs/design/adoption.md).
 *
 *   BEGIN -> copying <-> held -> SWITCH
 *               '---------'----> ABORT
 *
 * A migration fills staged mailboxes, which have an id but no name yet. SWITCH
 * gives them their names in one entry.
 *
 * BEGIN gives the migrator a token. A later BEGIN takes the migration over with
 * all that is staged, and commands with the old token get ERR_DENIED. Commands
 * for a migration that does not exist get ERR_NOTFOUND.
 */
#ifndef CLUSTER_DIRECTORY_MIGRATION_H
#define CLUSTER_DIRECTORY_MIGRATION_H

#include "cluster/directory/directory_command.h"

/* The longest hold that one command can ask for. */
#define DIRECTORY_HOLD_MAX_MS (10u * 60 * 1000)

/* Staged names of one migration: mailboxes and subscriptions. */
#define DIRECTORY_STAGED_MAX DIRECTORY_TREE_MAX

enum directory_migration_kind {
	DIRECTORY_MIGRATION_TREE = 1,   /* a user, or a shared tree */
	DIRECTORY_MIGRATION_FOLDER = 2, /* one mailbox, for an import */
};

enum directory_migration_state {
	DIRECTORY_MIGRATION_COPYING = 1,
	/*
	 * Nothing may reach the old server. Only the log ends a hold, never a
	 * node's clock: after the deadline any node proposes the release.
	 */
	DIRECTORY_MIGRATION_HELD = 2,
};

struct directory_migration {
	struct slice top; /* `user.john`, `shared`; FOLDER: the mailbox */
	enum directory_migration_kind kind;
	enum directory_migration_state state;
	uint64_t id;       /* key of its staged names */
	uint64_t token;    /* of the newest BEGIN */
	uint32_t node;     /* that proposed it */
	struct slice from; /* the backend's name; may be empty */
	uint32_t group;    /* of the staged mailboxes */
	uint64_t root;     /* their quota root; of a user, the user's id */
	uint64_t folder;   /* FOLDER: the id of the mailbox that it replaces */
	uint32_t staged;   /* names */
	uint64_t since_ms; /* of the newest BEGIN */
	uint64_t hold;     /* HELD: the id of this hold */
	uint32_t hold_ms;
	uint64_t held_until_ms; /* by the migrator's clock */
};

/* A mailbox, a subscription, or both. */
struct directory_staged {
	struct slice name;    /* internal (names.h) */
	uint64_t id;          /* 0: only a subscription */
	uint32_t uidvalidity; /* of the old server; 0: only a subscription */
	struct slice acl;     /* rights.h; empty: the owner has all rights */
	uint8_t special_use;
	bool subscribed; /* by the migrating user; the name may be anybody's */
	bool reuse;      /* keep the UIDVALIDITY even if it was used here */
};

/* False: there is none. */
bool directory_migration_find(struct store_txn *txn, struct slice top,
			      struct directory_migration *migration_r);

/* Is the tree of this mailbox held? */
bool directory_tree_is_held(struct store_txn *txn, struct slice mailbox);

/* Is this user held? */
bool directory_user_is_held(struct store_txn *txn, struct slice user);

/*
 * Was the tree of this mailbox taken over from a MUPDATE backend? No backend
 * can add names to it then.
 */
bool directory_tree_was_migrated(struct store_txn *txn, struct slice mailbox);

/*
 * Did this user's INBOX, or a mailbox of this shared tree, come with its UIDs:
 * by a migration, an import or a restore?
 */
bool directory_tree_is_adopted(struct store_txn *txn, struct slice root);

/* Is a migration or an import staging mail in the tree of this root? */
bool directory_tree_is_migrating(struct store_txn *txn, struct slice root);

/* Did another mailbox than `id` have this name with this adopted value? */
bool directory_uidvalidity_was_used(struct store_txn *txn, struct slice name,
				    uint32_t value, uint64_t id);

/* The id of the mailbox that had this name with this adopted value, or 0. */
uint64_t directory_uidvalidity_holder(struct store_txn *txn, struct slice name,
				      uint32_t value);

/* All migrations by `top`, after `after`. End with directory_walk_end. */
void directory_migration_walk(struct directory_walk *walk,
			      struct store_txn *txn, struct slice after);
bool directory_migration_next(struct directory_walk *walk,
			      struct directory_migration *migration_r);

/* False: this name is not staged. */
bool directory_staged_find(struct store_txn *txn, uint64_t migration,
			   struct slice name,
			   struct directory_staged *staged_r);

/* The staged names of a migration in order. End with directory_walk_end. */
void directory_staged_walk(struct directory_walk *walk, struct store_txn *txn,
			   uint64_t migration);
bool directory_staged_next(struct directory_walk *walk,
			   struct directory_staged *staged_r);

/* ---- commands ---- */

/*
 * Begins a migration or takes it over, which also ends its hold. What was
 * staged from another backend than `from` is purged.
 *
 * A user without a record gets one, without keys and mailboxes. Unless foreign
 * mailboxes say where that user lives, the record names the backend `from`.
 *
 * ERR_EXISTS: the user or the shared tree lives here already, or the user's
 * name differs from another only in case. ERR_INUSE: the tree is moving, or has
 * a migration of the other kind. ERR_NOTFOUND: no backend `from`; FOLDER: no
 * such mailbox. ERR_UNAVAILABLE: no group takes new users.
 */
struct directory_migration_begin {
	struct slice top;
	enum directory_migration_kind kind;
	struct slice from;
};

/*
 * Stages a name or replaces what is staged under it. The mailbox keeps its id
 * and its mail while the UIDVALIDITY stays the same; otherwise the mail is
 * purged. With uidvalidity 0 and no subscription the name is dropped.
 *
 * ERR_INVALID: not a name that a mailbox may have (names_check), or outside the
 * tree. ERR_LIMIT: DIRECTORY_STAGED_MAX.
 */
struct directory_migration_stage {
	struct slice top;
	uint64_t token;
	struct directory_staged staged; /* its id is not looked at */
};

/*
 * hold 0, ms > 0:  begins a hold of `ms`, with a new id.
 * hold, ms > 0:    extends it. ERR_EXPIRED: it has lapsed or was released.
 * hold, ms 0:      releases it, if it still stands.
 */
struct directory_migration_hold {
	struct slice top;
	uint64_t token;
	uint64_t hold;
	uint32_t ms;
};

/*
 * Gives the staged mailboxes their names, ACLs and special uses, adds the
 * subscriptions, and makes the user a local one. A staged mailbox replaces a
 * foreign one of its name. It also replaces a local one, whose mail then moves
 * into it. A FOLDER needs no hold, and keeps the replaced ACL and special use.
 *
 * Before it, the migrator must have sent a command with its token to each
 * staged mailbox, so that an earlier migrator cannot write there any more.
 *
 * ERR_EXPIRED: the hold has lapsed or was released. ERR_CANNOT: a foreign INBOX
 * or shared mailbox is not staged, or the tree has got another home or group.
 * ERR_INUSE: it is moving. ERR_LIMIT: too many mailboxes or
 * subscriptions. ERR_GONE: the FOLDER was deleted or renamed.
 */
struct directory_migration_switch {
	struct slice top;
	uint64_t token;
	uint64_t hold;
};

/*
 * Ends the migration and purges the staged mail. Token 0 aborts it whoever runs
 * it; after a switch it ends directory_tree_was_migrated instead.
 */
struct directory_migration_abort {
	struct slice top;
	uint64_t token;
};

/* The result of all five; fields of other commands are 0. */
struct directory_migration_result {
	uint64_t token;
	uint32_t group;
	uint64_t root;
	uint64_t user;      /* the owner's id, for \Seen; 0: shared */
	uint64_t migration; /* for directory_staged_walk */

	uint64_t mailbox;   /* STAGE: the staged mailbox */
	uint64_t replaces;  /* STAGE: the local mailbox of this name, or 0 */
	uint64_t hold;      /* HOLD */
	uint32_t mailboxes; /* SWITCH: that got their names */
	uint32_t foreign;   /* SWITCH: foreign mailboxes left in the tree */

	/*
	 * SWITCH: mailboxes that got a new UIDVALIDITY, because another mailbox
	 * here once had their name and value. STAGE: 1 if this one will.
	 */
	uint32_t renewed;
};

COMMAND_RESULT(directory_migration);

#endif

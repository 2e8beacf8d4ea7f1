/*
 * The directory's part in moving a user to another mail group: the intent, and
 * the command MOVE_USER (docs/design/user-move.md). "Model step" is a step of
 * test/model/user_move.pml.
 */
#ifndef CLUSTER_DIRECTORY_MOVE_H
#define CLUSTER_DIRECTORY_MOVE_H

#include "cluster/directory/directory_command.h"

#define DIRECTORY_MOVES_MAX 16 /* at one time in the cluster */

/* Steps of the intent. SWITCHED and ABORTED are final decisions. */
enum directory_move_step {
	DIRECTORY_MOVE_COPYING = 0,
	DIRECTORY_MOVE_SWITCHED = 1,
	DIRECTORY_MOVE_ABORTED = 2,
};

/* Why a move waits or was rolled back. Stored in rows and logs. */
enum directory_move_reason {
	DIRECTORY_MOVE_FINE = 0,
	DIRECTORY_MOVE_CANCELLED = 1,
	DIRECTORY_MOVE_NO_USER = 2,
	DIRECTORY_MOVE_TARGET_FULL = 3,
	DIRECTORY_MOVE_UNAVAILABLE = 4,
	DIRECTORY_MOVE_IN_USE = 5,
	DIRECTORY_MOVE_TOO_SLOW = 6,
	DIRECTORY_MOVE_TOO_MANY = 7,
	DIRECTORY_MOVE_DIFFERS = 8,
};

/* A clause for operators; "" for DIRECTORY_MOVE_FINE. */
const char *directory_move_reason_text(enum directory_move_reason reason);

/* What moves. Stored in rows. */
enum directory_move_kind {
	DIRECTORY_MOVE_OF_USER = 0,
	DIRECTORY_MOVE_OF_SHARED = 1,  /* a whole shared tree */
	DIRECTORY_MOVE_OF_FOLDERS = 2, /* that a RENAME takes to another tree */
	DIRECTORY_MOVE_OF_DELETED = 3, /* a mailbox, before its UNDELETE */
};

/* What the last two kinds have more (folder_move.h). */
struct directory_move_part {
	char to[NAMES_MAILBOX_MAX + 1];
	uint64_t root; /* of that name */
	char actor[NAMES_USER_MAX + 1];
	uint64_t id;        /* RENAME's, or the PURGE intent */
	uint64_t parent;    /* RENAME's */
	uint8_t privacy;    /* likewise */
	struct sha256 plan; /* of all that the rights depend on */
};

struct directory_move {
	uint64_t id;                      /* of the intent */
	char user[NAMES_MAILBOX_MAX + 1]; /* or the name of the top mailbox */
	uint64_t user_id;                 /* or that one's quota root */
	enum directory_move_kind kind;
	struct directory_move_part part;
	uint32_t source;
	uint32_t target;
	enum directory_move_step step;
	uint32_t attempt;
	uint64_t done; /* messages */
	uint64_t total;
	uint32_t mailboxes; /* that were switched */
	enum directory_move_reason reason;
	uint64_t since_ms;
};

/* Does it leave the rest of its tree where it is? */
static inline bool directory_move_is_partial(const struct directory_move *move)
{
	return move->kind >= DIRECTORY_MOVE_OF_FOLDERS;
}

static inline const char *directory_move_noun(const struct directory_move *move)
{
	static const char *const nouns[] = { "user", "shared folder", "folder",
					     "deleted folder" };

	return nouns[move->kind];
}

/* The group of a user or a shared tree, and its quota root; 0: there is none.
 */
uint32_t directory_home_find(struct store_txn *txn, struct slice name,
			     bool is_shared, uint64_t *root_r);

/* False: it has ended, or never was. */
bool directory_move_find(struct store_txn *txn, uint64_t id,
			 struct directory_move *move_r);

/*
 * Fills up to DIRECTORY_MOVES_MAX moves and returns their number. It walks the
 * intents above *after, and raises that as far as there is no move. Start at 0.
 */
unsigned directory_moves(struct store_txn *txn, uint64_t *after,
			 struct directory_move *moves_r);

/* Every move with a lower id has ended. */
uint64_t directory_first_open_move(struct store_txn *txn);

/* A migration or an import stages mail in the user's group, so it comes first.
 */
bool directory_move_meets_migration(struct store_txn *txn, struct slice user);

/* The mailboxes that move with a user: live ones and kept deleted ones. */
struct directory_move_set {
	uint64_t *ids; /* ascending; freed with mem_free */
	size_t count;
	struct sha256 digest;
};

/*
 * Replaces the content of `set`. NOTFOUND: the user was removed. INUSE: the
 * source group has still to finish a rename, an undelete or a migration.
 */
must_use enum err directory_move_set_find(struct store_txn *txn,
					  const struct directory_move *move,
					  struct directory_move_set *set);

/* For apply: writes the intent. A move without an id gets a new one. */
struct directory_apply;
void directory_move_put(struct directory_apply *a, struct directory_move *move);

/* ---- MOVE_USER ---- */

/*
 * Stored in logs. All but BEGIN name the move by `id`, and are refused with
 * STALE once it is decided. Those with an `attempt` are STALE after a TAKE too.
 */
enum directory_move_action {
	/*
	 * `name`, `group`. NOTFOUND: no such user or group. EXISTS: the user
	 * is in that group. INUSE: it is being moved. LIMIT: too many moves.
	 */
	DIRECTORY_MOVE_BEGIN = 1,
	/* Starts the next attempt. */
	DIRECTORY_MOVE_TAKE = 2,
	/* `attempt`, `done`, `total`, `reason`: for operators. */
	DIRECTORY_MOVE_PROGRESS = 3,
	/*
	 * `attempt`, `digest`. INUSE: the user has other mailboxes now.
	 * NOTFOUND: the RENAME is no longer the one that was begun.
	 */
	DIRECTORY_MOVE_SWITCH = 4,
	/* `attempt` or 0 for any, `reason`. */
	DIRECTORY_MOVE_ABORT = 5,
};

struct directory_move_user {
	enum directory_move_action action;
	struct slice name;
	uint32_t group;
	uint64_t id;
	uint32_t attempt;
	uint64_t done;
	uint64_t total;
	enum directory_move_reason reason;
	struct sha256 digest;
};

struct directory_move_user_result {
	uint64_t id;
	uint32_t attempt;
};

COMMAND_RESULT(directory_move_user);

/* MOVE_SHARED: BEGIN for a top-level shared folder and all below it. */
struct directory_move_shared {
	struct slice name;
	uint32_t group;
};

#endif

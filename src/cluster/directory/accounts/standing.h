/*
 * How an account stands with its source (docs/design/reconciling.md). The row
 * is derived, so backups omit it. A new binding and an undelete drop it.
 * Slices are borrowed from the transaction.
 */
#ifndef CLUSTER_DIRECTORY_ACCOUNTS_STANDING_H
#define CLUSTER_DIRECTORY_ACCOUNTS_STANDING_H

#include "cluster/directory/directory.h"

struct codec;
struct directory_apply;
struct findings;

/* Stored in rows and logs, as is the next. */
enum standing_state {
	STANDING_PRESENT,
	STANDING_GONE,     /* no source has the name */
	STANDING_REPLACED, /* the name has another id */
	STANDING_RENAMED,  /* perhaps to `successor` */
};

/* What a listing has shown of the source's users who have no account. */
enum standing_peers {
	STANDING_PEERS_UNKNOWN,
	STANDING_PEERS_DIFFER,   /* none has this id */
	STANDING_PEERS_SHARE_ID, /* but none has this stamp too */
	STANDING_PEERS_SHARE_BOTH,
};

struct standing {
	uint64_t identity; /* the profile's */
	uint32_t stamp;    /* a digest of the password hash there; 0: unknown */
	enum standing_peers peers;
	enum standing_state state;
	bool was_shown;    /* a source has had the user under this name */
	bool hides_shares; /* other users have no rights in its mailboxes */
	uint64_t since_s;  /* when it stopped being present */
	struct slice successor; /* also just before a rename is followed */
};

/* False: there is no row, and it reads as zeroes. */
bool standing_find(struct store_txn *txn, uint64_t user_id,
		   struct standing *standing_r);

bool standing_is_same(const struct standing *a, const struct standing *b);

/* The state, but GONE if the successor has been declared another person. */
enum standing_state standing_state(struct store_txn *txn,
				   const struct standing *standing);

/*
 * Counts the accounts with this id, up to 2, and returns the first. With a
 * `stamp` other than 0, only those that have it too.
 */
unsigned standing_holders(struct store_txn *txn, uint64_t identity,
			  uint32_t stamp, struct directory_user *first_r);

/* The accounts in a state other than PRESENT. End with directory_walk_end. */
void standing_walk(struct directory_walk *walk, struct store_txn *txn,
		   enum standing_state state);
bool standing_next(struct directory_walk *walk, struct directory_user *user_r);

/* Is the mailbox of this internal name another user's, whose shares are hidden?
 */
bool standing_hides(struct store_txn *txn, struct slice mailbox,
		    struct slice reader);

/* ---- for the directory's own files ---- */

void standing_fields(struct codec *codec, struct standing *standing);
void standing_put(struct directory_apply *a, const struct directory_user *user,
		  struct standing standing);

/* Returns whether it has hidden shares. */
bool standing_drop(struct store_txn *txn, uint64_t user_id);

/* The same for an account that stays, whose readers are told. */
void standing_reset(struct directory_apply *a, uint64_t user_id);

/* After a rename, the account is present. Only its successor was shown. */
void standing_follow(struct directory_apply *a,
		     const struct directory_user *renamed);

/* Checks the user's rows, and returns their number. */
uint64_t standing_verify(struct store_txn *txn,
			 const struct directory_user *user,
			 struct findings *findings);

#endif

/*
 * How an account stands with its source (docs/design/reconciling.md). Slices
 * are borrowed from the transaction.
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
	STANDING_REPLACED, /* the name may be another person's */
	STANDING_RENAMED,  /* perhaps to `successor` */
};

/* Whether other users of the source have the id. SHARED stays for good. */
enum standing_peers {
	STANDING_PEERS_UNKNOWN,
	STANDING_ID_IS_SOLE,
	STANDING_ID_IS_SHARED,
};

struct standing {
	uint64_t identity; /* the profile's */
	uint32_t stamp;    /* a digest of the password hash there; 0: unknown */
	enum standing_peers peers;
	enum standing_state state;
	bool was_shown;    /* a source has had the user under this name */
	bool hides_shares; /* other users have no rights in its mailboxes */
	bool is_listed;    /* it is gone, but only inactive */
	uint64_t since_s;  /* of the state and `is_listed`; 0: unknown */
	struct slice successor; /* also just before a rename is followed */
	/*
	 * From FEATURE_DORMANT: the source has lost the account's user. Unlike
	 * the state, it outlasts a rename, and holds for an account that is
	 * kept.
	 */
	bool has_left;
};

/* Then the account is dormant, until the same person is back. */
static inline bool standing_has_left(const struct standing *standing)
{
	return standing->has_left ||
	       (standing->state != STANDING_PRESENT && standing->was_shown);
}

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

/* The account has a new identity, or none. */
void standing_reset(struct directory_apply *a,
		    const struct directory_user *user, uint64_t identity);

/* After an undelete has brought back the row: indexes it, with a new period. */
void standing_return(struct directory_apply *a,
		     const struct directory_user *user);

/* After a rename it is present. Only its successor was shown, and is back. */
void standing_follow(struct directory_apply *a,
		     const struct directory_user *renamed);

/* Checks the user's rows, and returns their number. */
uint64_t standing_verify(struct store_txn *txn,
			 const struct directory_user *user,
			 struct findings *findings);

#endif

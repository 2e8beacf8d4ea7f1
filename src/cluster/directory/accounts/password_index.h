/*
 * Finds the user of an application password that comes without a name. The
 * index is empty below its feature level. The FEATURE_RAISE to that level
 * begins to fill it, and each further one, also to the same level, continues.
 */
#ifndef CLUSTER_DIRECTORY_OWNED_PASSWORD_INDEX_H
#define CLUSTER_DIRECTORY_OWNED_PASSWORD_INDEX_H

#include "cluster/directory/accounts/profile.h"

/* The work of one command. A user counts 1. */
#define PASSWORD_INDEX_STEP 4096
#define PASSWORD_INDEX_PASSWORD_COST 4

struct directory_apply;
struct findings;

/*
 * False also if several users have it, as after a restore under another name.
 * The login must still be checked.
 */
bool password_index_find(struct store_txn *txn, const struct sha256 *hash,
			 struct directory_user *user_r);

/* True: it may still lack passwords from before its feature level. */
bool password_index_is_filling(struct store_txn *txn);

/* ---- for the directory's own files ---- */

/* Indexes what is stored, if the feature level allows it. Returns how many. */
size_t password_index_add_user(struct directory_apply *a,
			       const struct directory_user *user);

/* The first step, or the next one. */
void password_index_fill(struct directory_apply *a);

/* Before the credentials are deleted. */
void password_index_drop(struct store_txn *txn, uint64_t user_id, uint64_t id);
void password_index_drop_user(struct store_txn *txn, uint64_t user_id);

/* Checks the user's rows, and returns their number. */
uint64_t password_index_verify(struct store_txn *txn,
			       const struct directory_user *user,
			       struct findings *findings);

#endif

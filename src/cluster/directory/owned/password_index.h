/*
 * Finds the user of an application password that comes without a name. The
 * index is complete from its feature level on, and empty below it.
 */
#ifndef CLUSTER_DIRECTORY_OWNED_PASSWORD_INDEX_H
#define CLUSTER_DIRECTORY_OWNED_PASSWORD_INDEX_H

#include "cluster/directory/owned/profile.h"

#define DIRECTORY_LEVEL_PASSWORD_INDEX 19

struct directory_apply;
struct findings;

/*
 * False also if several users have it, as after a restore under another name.
 * The login must still be checked.
 */
bool password_index_find(struct store_txn *txn, const struct sha256 *hash,
			 struct directory_user *user_r);

/* ---- for the directory's own files ---- */

/* Each indexes what is stored, if the feature level allows it. */
void password_index_add_user(struct directory_apply *a,
			     const struct directory_user *user);
void password_index_add_all(struct directory_apply *a);

/* Before the credentials are deleted. */
void password_index_drop(struct store_txn *txn, uint64_t user_id, uint64_t id);
void password_index_drop_user(struct store_txn *txn, uint64_t user_id);

/* Checks the user's rows, and returns their number. */
uint64_t password_index_verify(struct store_txn *txn,
			       const struct directory_user *user,
			       struct findings *findings);

#endif

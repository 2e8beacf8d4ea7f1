/*
 * Prepares the command USER_RENAME, for murderctl and for IMAP.
 */
#ifndef CLUSTER_ACCESS_USER_RENAME_H
#define CLUSTER_ACCESS_USER_RENAME_H

#include "cluster/directory/people.h"

/*
 * Encodes the renaming of `user` to `to`, a name that passes name_rules_user.
 * ERR_EXISTS: `to` means another user.
 */
must_use enum err user_rename_encode(struct store_txn *txn,
				     const struct directory_user *user,
				     struct slice to,
				     struct slice default_domain,
				     struct buf *out);

/* The reason for a refusal of the command, as a sentence; NULL: unknown. */
const char *user_rename_refusal(enum err err);

#endif

/*
 * Prepares the command USER_RENAME, for murderctl and for IMAP.
 */
#ifndef CLUSTER_ACCESS_USER_RENAME_H
#define CLUSTER_ACCESS_USER_RENAME_H

#include "cluster/directory/accounts/people.h"

struct store_env;

/*
 * Encodes `rename`, whose `to` passes name_rules_user, with its spellings. It
 * reads the ACLs of all deleted mailboxes, so call it on a worker. `directory`
 * may be NULL. ERR_EXISTS: `to` means another user; ERR_UNAVAILABLE.
 */
must_use enum err user_rename_encode(struct store_env *directory,
				     const struct directory_user_rename *rename,
				     struct slice default_domain,
				     struct buf *out);

/* The reason for a refusal of the command, as a sentence; NULL: unknown. */
const char *user_rename_refusal(enum err err);

#endif

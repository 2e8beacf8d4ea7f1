/*
 * What a new user, ACL identifier or mailbox may be called, and why not.
 *
 * These rules are checked before a proposal. They are stricter than the checks
 * of the commands (names.h, rights.h), so that names stored by earlier releases
 * stay usable and removable.
 *
 * On a refusal each function appends the reason to `why`, to follow "the name"
 * or "the identifier": "contains the control character U+202E". The reason
 * never quotes the name. ERR_LIMIT: too long; ERR_INVALID: the rest.
 */
#ifndef CLUSTER_NAME_RULES_H
#define CLUSTER_NAME_RULES_H

#include "cluster/directory/directory.h"

/* `user` is prepared with SASLprep. Pure. */
must_use enum err name_rules_user(struct slice user, struct buf *why);

/* A domain of the settings. Pure. */
must_use enum err name_rules_domain(struct slice domain, struct buf *why);

/* `identifier` is without the '-' of negative rights. Pure. */
must_use enum err name_rules_identifier(struct slice identifier,
					struct buf *why);

/*
 * `name` is an internal name. Superior mailboxes that exist are not judged
 * again.
 */
must_use enum err name_rules_mailbox(struct store_txn *txn, struct slice name,
				     struct buf *why);

#endif

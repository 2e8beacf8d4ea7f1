/*
 * The mail of a root's deleted mailboxes, from SEAL to PURGE. Above a multiple
 * of the quota, new mail is refused. See docs/design/bounds.md. A root that is
 * held counts as having none: it cannot be purged, and has its own bound.
 */
#ifndef CLUSTER_MAILGROUP_DELETED_H
#define CLUSTER_MAILGROUP_DELETED_H

#include "cluster/mailgroup/mailgroup_apply.h"

#define DELETED_QUOTAS_MAX 3

/* Higher, so that deliveries go on while clients are refused. */
#define DELETED_QUOTAS_DELIVERY_MAX 8

/*
 * Counts a mailbox that is about to be sealed. True: its root now has more than
 * DELETED_QUOTAS_MAX, and had not before.
 */
bool deleted_mail_add(struct mailgroup_apply *a,
		      const struct mailgroup_seal *command);

/* Does nothing for a mailbox that is not counted. */
void deleted_mail_remove(struct mailgroup_apply *a, uint64_t mailbox);

/*
 * ERR_OVERQUOTA: the root has too much for a command with these limits. A
 * delivery gets ERR_FULL instead, which never bounces.
 */
must_use enum err deleted_mail_check(const struct mailgroup_apply *a,
				     uint64_t root,
				     const struct mailgroup_target *target);

/* All of it, whatever the root's quota was. */
struct mailgroup_usage deleted_mail_stored(struct store_txn *txn,
					   uint64_t root);

#endif

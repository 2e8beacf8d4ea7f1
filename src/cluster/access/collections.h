/*
 * Permits for calendars and address books. Delegates and secret links count
 * here, and administrators have no more than the ACL gives them.
 */
#ifndef CLUSTER_ACCESS_COLLECTIONS_H
#define CLUSTER_ACCESS_COLLECTIONS_H

#include "base/digest.h"
#include "cluster/access/access.h"
#include "cluster/access/permit.h"

/* For a collection, or for a home set with its properties and its inbox. */
struct permit permit_for_collection(struct store_txn *txn,
				    const struct actor *actor,
				    const struct directory_mailbox *mailbox);

/* What the actor may do as a delegate of the owner of a calendar home set. */
struct permit permit_as_delegate(struct store_txn *txn,
				 const struct actor *actor,
				 const struct directory_mailbox *home);

/* For whoever has sent the secret with this hash. */
struct permit permit_by_link(struct store_txn *txn, uint64_t calendar,
			     const struct sha256 *hash);

bool calendar_has_link(struct store_txn *txn, uint64_t calendar);

/* Colleagues need no right for busy time, but the owner can deny it to them. */
bool calendar_hides_busy_time(const struct access *access,
			      const struct directory_mailbox *calendar);

#endif

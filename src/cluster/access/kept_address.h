/*
 * A kept address is an alias that was once the name of one of its members.
 *
 * A user's history has only the last such name. ROSTER_BY_SYNC, which has no
 * other meaning in an alias, marks them for good, and also in backups.
 */
#ifndef CLUSTER_ACCESS_KEPT_ADDRESS_H
#define CLUSTER_ACCESS_KEPT_ADDRESS_H

#include "cluster/directory/accounts/roster.h"

/*
 * Is `name`, with or without the default domain, a kept address? The entry is
 * that of the renamed user, and is borrowed from the transaction.
 */
bool kept_address_find(struct store_txn *txn, struct slice name,
		       struct slice default_domain,
		       struct roster_entry *entry_r);

/* Appends the user's kept addresses to a list of people.h. */
void kept_addresses_of(struct store_txn *txn, struct slice user,
		       struct slice default_domain, struct buf *list);

#endif

/*
 * Plans the commands that give a user the groups that LDAP lists.
 */
#ifndef CLUSTER_ACCESS_GROUP_SYNC_H
#define CLUSTER_ACCESS_GROUP_SYNC_H

#include "cluster/access/access.h"

/* Has the user a group with ROSTER_BY_SYNC? */
bool group_sync_has_any(struct store_txn *txn, struct slice user);

/*
 * Appends the list `names` (people.h) as it is stored for `access->user`: in a
 * domain that was added, "staff" is that domain's group, as in SETACL.
 */
void group_sync_qualify(const struct access *access, struct slice names,
			struct buf *list);

/*
 * Encodes the next command that brings the user's groups with ROSTER_BY_SYNC
 * closer to the list `names`. Call it again when that is applied.
 *
 * ERR_END: they are equal; ERR_LIMIT: they would pass rosters_of_user_max.
 */
must_use enum err group_sync_plan(struct store_txn *txn, struct slice user,
				  struct slice names, uint16_t *kind_r,
				  struct buf *body);

#endif

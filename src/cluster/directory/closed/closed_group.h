/*
 * A closed mail group takes no new users, because one of its replicas nears
 * its size limit. A setting of the directory names that replica.
 */
#ifndef CLUSTER_DIRECTORY_CLOSED_GROUP_H
#define CLUSTER_DIRECTORY_CLOSED_GROUP_H

#include "cluster/directory/directory.h"

/* Followed by the group's number. The value is a raft id; both are decimal. */
#define CLOSED_GROUP_SETTING "closed."

void closed_group_add_setting(uint32_t group, struct buf *out);

/*
 * The raft id of the replica that has closed the group. 0: the group is open,
 * also if that replica has left it.
 */
uint64_t closed_group_by(struct store_txn *txn,
			 const struct directory_group *group);

/*
 * A halted group has parked replicas and no leader. It counts as closed, and
 * takes no users even if no other group does. Its setting has the same form.
 */
void halted_group_add_setting(uint32_t group, struct buf *out);
bool group_is_halted(struct store_txn *txn,
		     const struct directory_group *group);

/* A new group takes no users either, until one of its replicas serves. */
bool group_is_serving(const struct directory_group *group);

#endif

/*
 * A vacant mail group has no users, shared folders or kept mail. If the last of
 * its replicas is removed with its node, it is dissolved: its record goes, and
 * the planner creates another group. A number is never used again, since other
 * groups and nodes remember operations by it.
 */
#ifndef CLUSTER_DIRECTORY_VACANT_GROUP_H
#define CLUSTER_DIRECTORY_VACANT_GROUP_H

#include "cluster/directory/directory.h"

/* Followed by the group's number. It is not part of a backup. */
#define DISSOLVED_GROUP_SETTING "dissolved."

struct directory_apply;

/* For a group without homes, this reads all users and mailboxes. */
bool group_is_vacant(struct store_txn *txn, const struct directory_group *group,
		     uint64_t now_ms);

bool group_was_dissolved(struct store_txn *txn, uint32_t group);

/* Dissolves the group if it is vacant, and only removed members served it. */
void group_dissolve_if_lost(struct directory_apply *a, uint32_t number);

/* The same for all groups. */
void groups_dissolve_lost(struct directory_apply *a);

#endif

/*
 * What a mail group has of a user outside the user's mailboxes, which PURGE
 * therefore leaves (docs/design/buckets/erasure.md).
 */
#ifndef CLUSTER_MAILGROUP_ERASE_ERASE_ROOT_H
#define CLUSTER_MAILGROUP_ERASE_ERASE_ROOT_H

#include "cluster/mailgroup/mailgroup_command.h"

/*
 * ERASE_ROOT deletes some of the user's outgoing mail, invitations, events,
 * uploads and email indexes. Nothing bounces. It is never refused. Its result
 * is a mailgroup_more_result.
 */
struct mailgroup_erase_root {
	uint64_t root;
};

#endif

/*
 * What a mail group has of a user outside the user's mailboxes, which PURGE
 * therefore leaves (docs/design/buckets/erasure.md).
 */
#ifndef CLUSTER_MAILGROUP_ERASE_ERASE_ROOT_H
#define CLUSTER_MAILGROUP_ERASE_ERASE_ROOT_H

#include "cluster/mailgroup/mailgroup_command.h"

#define ERASE_ROOT_NAMES_BYTES (64 * 1024)

/*
 * ERASE_ROOT deletes some of the user's outgoing mail, invitations, events,
 * uploads and email indexes. Nothing bounces. In the mailboxes of others who
 * are not on hold, it deletes the user's alarms, and takes `names` off kept
 * messages. Its result is the `from` of the next one; empty: it has ended.
 *
 * MOVED, INUSE, LIMIT: a calendar with such alarms cannot be changed now.
 */
struct mailgroup_erase_root {
	uint64_t root;
	struct slice names; /* each ended by a 0 byte */
	struct slice from;  /* empty at first */
};

#endif

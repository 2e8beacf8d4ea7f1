/*
 * A deleted resource stays in its collection's kept mailbox (mailgroup_kept.h),
 * dated by its deletion. That mailbox is indexed like a collection, so it has
 * the last deletion of each name and UID, and RESOURCE_COPY moves one back.
 */
#ifndef CLUSTER_RESOURCE_KEPT_H
#define CLUSTER_RESOURCE_KEPT_H

#include "cluster/mailgroup/mailgroup_kept.h"

/* For apply, before the message is expunged. */
void resource_keep(struct mailgroup_apply *a, uint64_t mailbox,
		   uint32_t message);

#endif

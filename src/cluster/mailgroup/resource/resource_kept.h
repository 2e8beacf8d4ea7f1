/*
 * A deleted resource stays in its collection's kept mailbox (mailgroup_kept.h),
 * dated by its deletion. That mailbox is indexed like a collection, so it has
 * the last deletion of each name and UID, and RESOURCE_COPY moves one back.
 */
#ifndef CLUSTER_RESOURCE_KEPT_H
#define CLUSTER_RESOURCE_KEPT_H

#include "cluster/mailgroup/mailgroup_kept.h"

struct mailgroup_box;

/* For apply, before the message is expunged. */
void resource_keep(struct mailgroup_apply *a, uint64_t mailbox,
		   uint32_t message);

/*
 * Under a hold every version is kept. One that is not the last deletion has no
 * record there, so that it displaces none. These are for apply too, and do
 * nothing for a mailbox that is not held.
 */

/* ERR_HELD, or another refusal: the message must not leave the mailbox. */
must_use enum err resource_hold_admit(struct mailgroup_apply *a,
				      uint64_t mailbox, uint32_t message);

/* After that, and before the message is expunged. */
void resource_hold(struct mailgroup_apply *a, uint64_t mailbox,
		   uint32_t message);

/* Before `box->displaced` is removed. */
void resource_hold_displaced(struct mailgroup_box *box);

#endif

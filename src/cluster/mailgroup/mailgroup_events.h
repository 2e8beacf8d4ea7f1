/*
 * The events that a mail group's apply queues (cluster/events/event_queue.h).
 * Each function is called after the box was closed.
 */
#ifndef CLUSTER_MAILGROUP_EVENTS_H
#define CLUSTER_MAILGROUP_EVENTS_H

#include "cluster/events/event_queue.h"
#include "cluster/mailgroup/mailgroup_apply.h"

void mailgroup_event_delivered(const struct mailgroup_box *box, uint32_t uid,
			       uint64_t size);

void mailgroup_event_expunged(const struct mailgroup_box *box,
			      const struct uidset *uids);

/* The last `count` messages have arrived, perhaps in or from Junk. */
void mailgroup_event_copied(const struct mailgroup_box *box,
			    enum mailgroup_purpose purpose, uint32_t count);

/* Reports the highest threshold of `box->limits` that the root has crossed. */
void mailgroup_event_usage(const struct mailgroup_box *box);

/* Deletes a batch of the root's events. False: there was none. */
bool mailgroup_events_erase(struct mailgroup_apply *a, uint64_t root);

/* The command EVENTS, which the directory has too. */
struct mailgroup_events {
	struct events_command events;
};

#endif

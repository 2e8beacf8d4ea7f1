/*
 * The events that the directory's apply queues (cluster/events/event_queue.h).
 */
#ifndef CLUSTER_USER_EVENTS_H
#define CLUSTER_USER_EVENTS_H

#include "cluster/directory/directory_apply.h"
#include "cluster/events/event_queue.h"

/* These write, so slices from the transaction are invalid afterwards. */
void user_event(struct directory_apply *a, enum event_type type,
		const struct directory_user *user);
void user_event_renamed(struct directory_apply *a, uint64_t id,
			struct slice from, struct slice to);

/* The command EVENTS, which the mail groups have too. */
struct directory_events {
	struct events_command events;
};

#endif

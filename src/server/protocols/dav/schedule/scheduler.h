/*
 * Delivers scheduling messages (duty_run.h): at once for this node's
 * clients, and later for what is left in the groups that it leads. It is
 * node->server->scheduler. On the main loop.
 */
#ifndef SERVER_DAV_SCHEDULE_SCHEDULER_H
#define SERVER_DAV_SCHEDULE_SCHEDULER_H

#include "cluster/mailgroup/schedule/duty.h"
#include "node/flow/flow.h"

/* How long a response waits for the messages that its request has caused. */
#define SCHEDULE_WAIT_MS 3000

struct scheduler;

/* A wait of a flow on any loop for a new duty. It never fails. */
must_use struct flow_next scheduler_await(struct flow *flow, uint32_t group,
					  struct duty_id id, unsigned next);

/* Appends how many changes are stuck, or nothing. */
void scheduler_describe_trouble(const struct scheduler *scheduler,
				struct buf *out);

struct scheduler_counts {
	uint64_t delivered; /* messages, by this process */
	uint64_t failed;
	uint64_t queued; /* duties in the groups that this node leads */
};

/* Any thread. */
struct scheduler_counts scheduler_counts(const struct scheduler *scheduler);

#endif

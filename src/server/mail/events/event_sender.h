/*
 * Keeps the groups' event queues in line with the settings, and sends the
 * events of the groups that this node leads (docs/design/events.md). It is
 * node->server->event_sender. On the main loop.
 */
#ifndef SERVER_EVENTS_EVENT_SENDER_H
#define SERVER_EVENTS_EVENT_SENDER_H

#include "cluster/events/event_queue.h"
#include "node/flow/flow.h"

struct event_sender;
struct node_group;

/* Has the local replica yet to get a queue that the settings ask for? */
bool event_queues_are_missing(const struct node_group *group);

/* Appends why events are stuck or were dropped, or nothing. */
void event_sender_describe_trouble(const struct event_sender *sender,
				   struct buf *out);

struct event_counts {
	uint64_t sent;    /* by this process */
	uint64_t queued;  /* in the groups that this node leads */
	uint64_t dropped; /* by those queues */
};

/* Any thread. */
struct event_counts event_sender_counts(const struct event_sender *sender);

/* ---- the queues of any group; the directory is group 0 ---- */

struct event_table event_table_of(uint32_t group, struct store_txn *txn);

must_use struct flow_next events_propose(struct flow *flow, uint32_t group,
					 const struct events_command *command,
					 unsigned next);

bool event_has_expired(struct node *node, const struct queued_event *event);

#endif

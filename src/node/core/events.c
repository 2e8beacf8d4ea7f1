/*
 * Events of a node (events.h). A list of subscribers only grows, and its count
 * is stored last, so publishers need no lock.
 */
#include "node/core/events.h"

#include "base/panic.h"

void node_subscribe(struct node_events *events, enum node_event_kind kind,
		    node_event_handler *handler, void *arg)
{
	struct node_subscribers *subscribers = &events->kinds[kind];
	unsigned count = atomic_load(&subscribers->count);

	MUST(count < NODE_SUBSCRIBERS_MAX);
	subscribers->list[count].handler = handler;
	subscribers->list[count].arg = arg;
	atomic_store(&subscribers->count, count + 1);
}

void node_unsubscribe_all(struct node_events *events)
{
	for (unsigned kind = 0; kind < NODE_EVENT_KINDS; kind++)
		atomic_store(&events->kinds[kind].count, 0);
}

void node_publish(const struct node_events *events,
		  const struct node_event *event)
{
	const struct node_subscribers *subscribers =
		&events->kinds[event->kind];
	unsigned count = atomic_load(&subscribers->count);

	for (unsigned i = 0; i < count; i++)
		subscribers->list[i].handler(subscribers->list[i].arg, event);
}

void node_announce(const struct node_events *events, enum node_event_kind kind)
{
	const struct node_event event = { .kind = kind };

	node_publish(events, &event);
}

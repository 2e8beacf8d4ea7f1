/*
 * Events of a node: which handlers are called, and in which order.
 */
#include <criterion/criterion.h>

#include "base/buf.h"
#include "node/core/events.h"

static void note_a(void *arg, const struct node_event *event)
{
	buf_printf(arg, "a%zu ", event->mailboxes.count);
}

static void note_b(void *arg, const struct node_event *event)
{
	buf_printf(arg, "b%zu ", event->mailboxes.count);
}

Test(events, reach_the_subscribers_of_their_kind_in_order)
{
	const uint64_t ids[] = { 7, 9 };
	const struct node_event event = {
		.kind = NODE_EVENT_MAIL_APPLIED,
		.mailboxes = { ids, 2, NULL },
	};
	struct node_events events = { 0 };
	struct buf calls = { 0 };

	node_subscribe(&events, NODE_EVENT_MAIL_APPLIED, note_b, &calls);
	node_subscribe(&events, NODE_EVENT_NAMES_CHANGED, note_b, &calls);
	node_subscribe(&events, NODE_EVENT_MAIL_APPLIED, note_a, &calls);
	node_publish(&events, &event);
	node_announce(&events, NODE_EVENT_LEADING);
	cr_assert_str_eq(buf_cstr(&calls), "b2 a2 ");

	node_unsubscribe_all(&events);
	node_publish(&events, &event);
	cr_assert_str_eq(buf_cstr(&calls), "b2 a2 ");
	buf_fini(&calls);
}

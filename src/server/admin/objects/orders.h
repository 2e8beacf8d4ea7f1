/*
 * Has nodes run a job for an admin call (mover.h), and waits for them. It sends
 * each order again and again, so a lost message or a restart does no harm.
 */
#ifndef SERVER_ADMIN_OBJECTS_ORDERS_H
#define SERVER_ADMIN_OBJECTS_ORDERS_H

#include "server/admin/admin_call.h"
#include "server/objects/mover.h"

#define ORDER_SILENCE_MS 30000 /* then a node counts as unreachable */

/* Zeroed at first. It must be the first member of the call's state. */
struct orders {
	struct order_sent {
		uint32_t node;
		char *name;
		json_t *request;
		json_t *answer; /* the last one */
		uint64_t heard_ms;
	} * at;
	size_t count;

	/* private */
	struct list link; /* in mover_senders, while it waits */
	const char *step;
	uint64_t delay_ms;
};

/* Leaves it zeroed. */
void orders_fini(struct orders *orders);

/* The request for this member, which is added if it has none. Borrowed. */
json_t *orders_add(struct admin_call *call, struct store_txn *directory,
		   uint32_t node, enum order_kind kind);

/* The same for each member that has replicas of mail groups. */
void orders_add_backends(struct admin_call *call, struct store_txn *directory,
			 enum order_kind kind);

/*
 * Waits until each node has finished or is silent. `step` is static, and is
 * shown as progress.
 */
must_use struct flow_next orders_await(struct flow *flow, const char *step,
				       unsigned next);

static inline bool order_is_done(const struct order_sent *order)
{
	return field_flag(order->answer, "done");
}

/* TOLD_OBJECTS_ORDER and TOLD_OBJECTS_ANSWER. */
void orders_on_order(struct node *node, uint32_t from, struct slice payload);
void orders_on_answer(struct node *node, uint32_t from, struct slice payload);

#endif

/*
 * The sending end of orders (orders.h).
 */
#include "server/admin/objects/orders.h"

#include "base/mem.h"
#include "base/text/units.h"
#include "node/control/reports.h"
#include "node/core/node_peers.h"

#define POLL_FIRST_MS 10
#define POLL_MAX_MS 500

/* For a node that sends no reports either. */
#define DOWN_SILENCE_MS 3000

void orders_fini(struct orders *orders)
{
	for (size_t i = 0; i < orders->count; i++) {
		mem_free(orders->at[i].name);
		json_decref(orders->at[i].request);
		json_decref(orders->at[i].answer);
	}
	mem_free(orders->at);
	*orders = (struct orders){ 0 };
}

json_t *orders_add(struct admin_call *call, struct store_txn *directory,
		   uint32_t node, enum order_kind kind)
{
	struct orders *orders = call->state;
	struct directory_member member;

	for (size_t i = 0; i < orders->count; i++)
		if (orders->at[i].node == node)
			return orders->at[i].request;
	if (!directory_member_find(directory, node, &member))
		member.name = SLICE_LIT("?");
	orders->at = mem_realloc(orders->at,
				 (orders->count + 1) * sizeof(*orders->at));
	orders->at[orders->count] = (struct order_sent){
		.node = node,
		.name = mem_dup(member.name.data, member.name.len),
		.request = FIELDS("id", random_u64(call->node->random), "kind",
				  (unsigned)kind),
		.heard_ms = admin_now_ms(call),
	};
	return orders->at[orders->count++].request;
}

void orders_add_backends(struct admin_call *call, struct store_txn *directory,
			 enum order_kind kind)
{
	struct directory_member member;
	struct directory_walk walk;

	directory_member_walk(&walk, directory);
	while (directory_member_next(&walk, &member))
		if (member.state != DIRECTORY_MEMBER_REMOVED &&
		    (member.roles & DIRECTORY_ROLE_BACKEND))
			orders_add(call, directory, member.node, kind);
	directory_walk_end(&walk);
}

static bool is_awaited(const struct node *node, const struct order_sent *order)
{
	const uint64_t silent_ms = bucket_job_now_ms(node) - order->heard_ms;

	return !order_is_done(order) && silent_ms < ORDER_SILENCE_MS &&
	       (silent_ms < DOWN_SILENCE_MS ||
		order->node == node->identity.node ||
		reports_age_ms(node->reports, order->node) <
			2 * REPORTS_BELIEVED_MS);
}

void orders_on_order(struct node *node, uint32_t from, struct slice payload)
{
	struct buf answer = { 0 };

	mover_take_order(node, payload, &answer);
	if (answer.len > 0 && from == node->identity.node)
		orders_on_answer(node, from, buf_slice(&answer));
	else if (answer.len > 0)
		node_peers_tell(node, from, TOLD_OBJECTS_ANSWER,
				buf_slice(&answer));
	buf_fini(&answer);
}

static void send_order(struct node *node, const struct order_sent *order)
{
	struct buf text = { 0 };

	field_dump(order->request, &text);
	if (order->node == node->identity.node)
		orders_on_order(node, order->node, buf_slice(&text));
	else
		node_peers_tell(node, order->node, TOLD_OBJECTS_ORDER,
				buf_slice(&text));
	buf_fini(&text);
}

static void show_progress(struct admin_call *call)
{
	const struct orders *orders = call->state;
	struct buf text = { 0 };
	uint64_t bytes = 0;
	size_t done = 0;

	for (size_t i = 0; i < orders->count; i++) {
		bytes += field_number(orders->at[i].answer, "bytes");
		done += order_is_done(&orders->at[i]);
	}
	buf_add_str(&text, orders->step);
	if (bytes > 0) {
		buf_add_str(&text, ": ");
		units_format_size(bytes, &text);
	}
	admin_progress_step(call, buf_slice(&text), done, orders->count);
	buf_fini(&text);
}

static struct flow_next end(struct flow *flow, enum err err)
{
	struct orders *orders = admin_state(flow);

	list_remove(&orders->link);
	return flow_end(flow, err);
}

static struct flow_next poll_nodes(struct flow *flow)
{
	struct orders *orders = admin_state(flow);
	bool waits = false;

	if (flow->node->stopping || admin_is_gone(flow->owner))
		return end(flow, ERR_CLOSED);
	for (size_t i = 0; i < orders->count; i++) {
		if (is_awaited(flow->node, &orders->at[i]))
			send_order(flow->node, &orders->at[i]);
		waits |= is_awaited(flow->node, &orders->at[i]);
	}
	if (!waits)
		return end(flow, ERR_NONE);
	orders->delay_ms += orders->delay_ms / 4 + POLL_FIRST_MS;
	if (orders->delay_ms >= POLL_MAX_MS) {
		orders->delay_ms = POLL_MAX_MS;
		show_progress(flow->owner);
	}
	return flow_delay(flow, orders->delay_ms, 0);
}

static const struct flow_step steps[] = {
	{ "ask the nodes", poll_nodes, THEN(0) },
};

static const struct flow_table table = FLOW_TABLE("orders for objects", steps);

struct flow_next orders_await(struct flow *flow, const char *step,
			      unsigned next)
{
	struct orders *orders = admin_state(flow);

	orders->step = step;
	list_append(mover_senders(flow->node), &orders->link);
	return flow_call(flow, &table, next);
}

static void take_answer(const struct node *node, struct orders *orders,
			uint32_t from, json_t *answer)
{
	for (size_t i = 0; i < orders->count; i++) {
		struct order_sent *order = &orders->at[i];

		if (order->node != from || order_is_done(order) ||
		    field_number(order->request, "id") !=
			    field_number(answer, "id"))
			continue;
		json_decref(order->answer);
		order->answer = json_incref(answer);
		order->heard_ms = bucket_job_now_ms(node);
	}
}

void orders_on_answer(struct node *node, uint32_t from, struct slice payload)
{
	json_t *answer = mover_senders(node) ? field_parse(payload) : NULL;

	if (!answer)
		return;
	LIST_FOREACH (mover_senders(node), it)
		take_answer(node, LIST_ENTRY(it, struct orders, link), from,
			    answer);
	json_decref(answer);
}

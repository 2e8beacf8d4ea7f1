/*
 * Lowe's just-in-time linearization. Starts and ends are replayed in their
 * order. At the end of a request, each possible order is extended by open
 * requests until it has that one; those that cannot be are dropped.
 */
#include "history.h"

#include <inttypes.h>

#include "base/mem.h"
#include "base/panic.h"
#include "../fail.h"
#include "../sim.h"

#define UNKNOWN_MAX (HISTORY_SLOTS / 2)

struct event {
	struct call *call;
	bool is_end;
};

struct order {
	uint64_t taken; /* slots whose requests have taken effect */
	uint32_t state;
};

static size_t count_of(const struct buf *orders)
{
	return orders->len / sizeof(struct order);
}

static struct order order_at(const struct buf *orders, size_t i)
{
	struct order order;

	memcpy(&order, orders->data + i * sizeof(order), sizeof(order));
	return order;
}

/* An order that has used up fewer of the `optional` requests allows more. */
static void add_order(struct buf *orders, struct order order, uint64_t optional)
{
	for (size_t i = 0; i < count_of(orders); i++) {
		struct order known = order_at(orders, i);

		if (known.state == order.state &&
		    (known.taken & ~order.taken) == 0 &&
		    (order.taken & ~known.taken & ~optional) == 0)
			return;
	}
	buf_add(orders, &order, sizeof(order));
}

static bool can_take_effect(const struct call *call, uint32_t *state)
{
	uint32_t untouched = *state;

	if (!call->apply)
		return *state == call->value;
	return call->refused ? !call->apply(call, &untouched)
			     : call->apply(call, state);
}

static uint64_t optional_slots(const struct history *history)
{
	uint64_t slots = 0;

	for (unsigned i = 0; i < HISTORY_SLOTS; i++)
		if (history->slots[i] &&
		    history->slots[i]->outcome == OUTCOME_UNKNOWN)
			slots |= 1ULL << i;
	return slots;
}

static _Noreturn void blame(const struct call *call, const struct buf *orders)
{
	struct buf states = { 0 };

	for (size_t i = 0; i < count_of(orders); i++)
		buf_printf(&states, " %" PRIu32, order_at(orders, i).state);
	fail("%s: no order explains %s %" PRIu32 " (expected %" PRIu32
	     ", %s, begun at %" PRIu64 " ms); possible states:%s",
	     call->history->name, call->verb, call->value, call->expected,
	     call->refused ? "refused" : "done", call->began_us / SIM_MS,
	     buf_cstr(&states));
}

static void replay_end(struct history *history, const struct call *call)
{
	uint64_t optional = optional_slots(history);
	uint64_t bit = 1ULL << call->slot;
	struct buf *orders = &history->orders;
	struct buf left = { 0 };

	for (size_t i = 0; i < count_of(orders); i++) {
		struct order order = order_at(orders, i);

		if (order.taken & bit) {
			order.taken &= ~bit;
			add_order(&left, order, optional);
			continue;
		}
		for (unsigned slot = 0; slot < HISTORY_SLOTS; slot++) {
			struct order next = { order.taken | 1ULL << slot,
					      order.state };

			if (history->slots[slot] && next.taken != order.taken &&
			    can_take_effect(history->slots[slot], &next.state))
				add_order(orders, next, optional);
		}
	}
	if (left.len == 0)
		blame(call, orders);
	history->slots[call->slot] = NULL;
	buf_fini(orders);
	*orders = left;
}

static void replay_start(struct history *history, struct call *call)
{
	while (history->slots[call->slot])
		MUST(++call->slot < HISTORY_SLOTS);
	history->slots[call->slot] = call;
}

/* Up to the first request whose outcome is still open. */
static void replay(struct history *history)
{
	while (history->events.len > 0) {
		struct event event;

		memcpy(&event, history->events.data, sizeof(event));
		if (!event.call->is_over)
			return;
		buf_drop(&history->events, sizeof(event));
		if (event.is_end)
			replay_end(history, event.call);
		else if (event.call->outcome != OUTCOME_NOT_DONE)
			replay_start(history, event.call);
	}
}

static void add_event(struct call *call, bool is_end)
{
	struct event event = { call, is_end };

	buf_add(&call->history->events, &event, sizeof(event));
}

struct call *history_begin(struct history *history, struct call call)
{
	struct call *copy = mem_zalloc(1, sizeof(*copy));

	if (history->orders.len == 0)
		add_order(&history->orders, (struct order){ 0 }, 0);
	*copy = call;
	copy->history = history;
	copy->began_us = sim_now_us();
	add_event(copy, false);
	return copy;
}

void history_end(struct call *call, enum outcome outcome)
{
	MUST(!call->is_over);
	if (outcome == OUTCOME_UNKNOWN && !call->apply)
		outcome = OUTCOME_NOT_DONE;
	call->is_over = true;
	call->outcome = outcome;
	call->history->unknown += outcome == OUTCOME_UNKNOWN;
	if (outcome == OUTCOME_DONE)
		add_event(call, true);
	replay(call->history);
}

bool history_has_room(const struct history *history)
{
	return history->unknown < UNKNOWN_MAX;
}

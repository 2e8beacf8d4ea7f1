/*
 * Calls to the nodes that were given up (lost_calls.h), one at a time and in
 * turn. A failed call is the usual case, and is not logged.
 */
#include "node/control/lost_calls.h"

#include <string.h>

#include "base/mem.h"
#include "cluster/directory/undo/lost_nodes.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/core/restart/removed.h"

/* The pause grows with the time since the first call. */
#define PAUSE_MIN_MS 2000
#define PAUSE_MAX_MS (5 * 60 * 1000)
#define PAUSE_DIVISOR 20

struct lost_calls {
	struct node *node;
	struct timer timer;
	bool stopped;
	uint64_t since_ms; /* 0: nothing to call at the last look */
	uint32_t last;     /* the node that was called last */
	unsigned round;    /* chooses one of its addresses */

	struct buf address;
	struct sha256 key;
	struct peers_join call;
};

static bool is_callable(struct store_txn *txn,
			const struct directory_member *member)
{
	return member->state == DIRECTORY_MEMBER_REMOVED &&
	       member->address_count > 0 &&
	       member->key_hash.len == SHA256_SIZE &&
	       lost_node_get(txn, member->node) != LOST_NODE_NONE;
}

static bool choose_after(struct lost_calls *calls, struct store_txn *txn,
			 uint32_t after)
{
	struct directory_member member;
	struct directory_walk walk;
	bool found = false;

	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, &member))
		found = member.node > after && is_callable(txn, &member);
	if (found) {
		calls->last = member.node;
		memcpy(calls->key.octets, member.key_hash.data, SHA256_SIZE);
		buf_clear(&calls->address);
		buf_add_slice(
			&calls->address,
			member.addresses[calls->round % member.address_count]);
	}
	directory_walk_end(&walk);
	return found;
}

static bool choose(struct lost_calls *calls)
{
	struct node *node = calls->node;
	struct replica_status status;
	struct store_txn *txn;
	bool found;

	if (!node->serving || !node_directory(node) ||
	    node->identity.copy_of[0] || atomic_load(&node->outbound_off))
		return false;
	replica_get_status(node_directory(node), &status);
	if (!status.leader || !node_read_begin(node, 0, &txn))
		return false;
	found = choose_after(calls, txn, calls->last);
	if (!found) {
		calls->round++;
		found = choose_after(calls, txn, 0);
	}
	store_end(&txn);
	return found;
}

static uint64_t now_ms(const struct lost_calls *calls)
{
	return clock_mono_ms(io_loop_clock(calls->node->main));
}

static void wait_for_next(struct lost_calls *calls)
{
	uint64_t ms = PAUSE_MIN_MS;

	if (calls->since_ms != 0)
		ms += (now_ms(calls) - calls->since_ms) / PAUSE_DIVISOR;
	timer_set(io_loop_timers(calls->node->main), &calls->timer,
		  ms < PAUSE_MAX_MS ? ms : PAUSE_MAX_MS);
}

static void called(struct peers_join *join)
{
	struct lost_calls *calls = join->owner;

	buf_fini(&join->answer);
	if (!calls->stopped)
		wait_for_next(calls);
}

static void call(struct timer *timer)
{
	struct lost_calls *calls =
		container_of(timer, struct lost_calls, timer);

	if (!choose(calls)) {
		calls->since_ms = 0;
		wait_for_next(calls);
		return;
	}
	if (calls->since_ms == 0)
		calls->since_ms = now_ms(calls);
	calls->call = (struct peers_join){
		.address = buf_cstr(&calls->address),
		.pin = &calls->key,
		.ask = SLICE_LIT(REMOVED_CALL),
		.home = io_loop_executor(calls->node->main),
		.owner = calls,
	};
	peers_join(calls->node->peers, &calls->call, called);
}

struct lost_calls *lost_calls_new(struct node *node)
{
	struct lost_calls *calls = mem_zalloc(1, sizeof(*calls));

	calls->node = node;
	timer_init(&calls->timer, call);
	wait_for_next(calls);
	return calls;
}

void lost_calls_stop(struct lost_calls *calls)
{
	calls->stopped = true;
	timer_stop(io_loop_timers(calls->node->main), &calls->timer);
}

void lost_calls_free(struct lost_calls **callsp)
{
	if (*callsp)
		buf_fini(&(*callsp)->address);
	mem_free(*callsp);
	*callsp = NULL;
}

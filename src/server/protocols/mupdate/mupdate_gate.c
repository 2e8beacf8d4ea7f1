/*
 * OPEN   -> (the directory has no leader, or is being rebuilt) -> CLOSED
 * CLOSED -> (a read index succeeds: the replica has caught up) -> OPEN
 *
 * Either the timer is set or a read index is under way. A node that stops
 * answers the read index before its main loop ends.
 */
#include "server/protocols/mupdate/mupdate_gate.h"

#include "base/log.h"
#include "base/timer_repeat.h"
#include "node/core/node.h"
#include "server/protocols/mupdate/mupdate_service.h"

#define GATE_WATCH_MS 250 /* between checks of an open gate */
#define GATE_RETRY_MS 100 /* between read indexes of a closed one */

static bool can_serve(const struct node *node)
{
	struct replica *directory = node_directory(node);

	return !replica_is_leaderless(directory) && replica_is_whole(directory);
}

static struct mupdate_gate *gate_of(const struct node *node)
{
	return &node->server->mupdate->gate;
}

/* False: another process has taken one of the addresses. */
static bool set_listeners(struct node *node, bool refuse)
{
	const struct mupdate_gate *gate = gate_of(node);
	bool done = true;

	for (unsigned i = 0; i < gate->listener_count; i++)
		done = io_listener_refuse(gate->listeners[i], refuse) && done;
	return done;
}

static void check_after(struct node *node, uint32_t delay_ms)
{
	timer_repeat(io_loop_timers(node->main), &gate_of(node)->timer,
		     delay_ms);
}

static void log_closed(void)
{
	LOG_WARN("mupdate: refusing connections: the directory has no leader, "
		 "or this node has not caught up with it");
}

static void probe_done(struct flow *probe)
{
	struct node *node = probe->node;
	bool ready = !probe->err;
	bool first = gate_of(node)->starting;

	gate_of(node)->starting = false;
	if (gate_of(node)->stopped)
		return;
	if (ready && can_serve(node) && set_listeners(node, false)) {
		gate_of(node)->closed = false;
		LOG_INFO("mupdate: accepting connections");
		check_after(node, GATE_WATCH_MS);
		return;
	}
	if (first && !ready)
		log_closed();
	check_after(node, GATE_RETRY_MS);
}

static void check(struct timer *timer)
{
	struct node *node =
		container_of(timer, struct mupdate_gate, timer)->node;

	if (!gate_of(node)->closed && can_serve(node)) {
		check_after(node, GATE_WATCH_MS);
		return;
	}
	if (!gate_of(node)->closed)
		log_closed();
	gate_of(node)->closed = true;
	if (!gate_of(node)->starting)
		(void)set_listeners(node, true);
	flow_start(&gate_of(node)->probe, &flow_majority_probe, probe_done);
}

bool mupdate_gate_starts_closed(const struct node *node)
{
	/* `init` and `join` listen once they have the directory. */
	return node->settings->cluster.count > 0 && !node->init && !node->join;
}

void mupdate_gate_begin(struct node *node, struct io_listener **listeners,
			unsigned count, bool closed)
{
	struct mupdate_gate *gate = gate_of(node);

	if (count == 0)
		return;
	gate->node = node;
	gate->listeners = listeners;
	gate->listener_count = count;
	gate->closed = closed;
	gate->starting = closed;
	flow_init(&gate->probe, node, node->main, gate);
	timer_init(&gate->timer, check);
	/* Not at once: a node that fails to start must have no read open. */
	check_after(node, closed ? 0 : GATE_WATCH_MS);
}

void mupdate_gate_stop(struct node *node)
{
	gate_of(node)->stopped = true;
	timer_stop(io_loop_timers(node->main), &gate_of(node)->timer);
}

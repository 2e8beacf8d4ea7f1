/*
 * The bulk loop measures each link and publishes the results
 * (peers_distance.h).
 */
#include "node/mesh/peers_distance.h"

#include "node/mesh/peers_internal.h"

static struct peers_distance *distance_of(struct peers *peers, uint32_t node)
{
	return &peers->distances[node % ARRAY_LEN(peers->distances)];
}

/* ---- on the bulk loop ---- */

static bool is_measured(const struct peers_conn *conn)
{
	return conn->has_mux && !conn->over &&
	       atomic_load(&conn->side->peers->measures);
}

void peers_distance_measure(struct peers_conn *conn)
{
	if (is_measured(conn))
		peer_link_ping(&conn->core, peers_conn_now(conn));
	if (!conn->over && conn->core.out.len > 0)
		peers_conn_flush(conn);
	peers_distance_update(conn);
}

void peers_distance_update(struct peers_conn *conn)
{
	struct peers *peers = conn->side->peers;
	struct peers_distance *distance = distance_of(peers, conn->core.peer);

	if (!is_measured(conn))
		return;
	peers->budget.max = atomic_load(&peers->budget_max);
	conn->mux.window = peer_rtt_window(&conn->core.rtt);
	atomic_store(&distance->window, conn->mux.window);
	atomic_store(&distance->rtt_ms, peer_rtt_minimum_ms(&conn->core.rtt));
}

void peers_distance_forget(struct peers_conn *conn)
{
	struct peers_distance *distance =
		distance_of(conn->side->peers, conn->core.peer);

	atomic_store(&distance->window, 0);
	atomic_store(&distance->rtt_ms, 0);
}

/* ---- from any thread ---- */

void peers_set_window_budget(struct peers *peers, size_t bytes)
{
	atomic_store(&peers->budget_max, bytes);
	atomic_store(&peers->measures, true);
}

uint32_t peers_window(struct peers *peers, uint32_t node)
{
	uint32_t window = atomic_load(&distance_of(peers, node)->window);

	return window > 0 ? window : PEER_WINDOW;
}

static bool is_forwarded(struct peers *peers, uint32_t node)
{
	return atomic_load(
		&peers->forwarded[node % ARRAY_LEN(peers->forwarded)]);
}

bool peers_is_farther(struct peers *peers, uint32_t a, uint32_t b)
{
	if (is_forwarded(peers, a) != is_forwarded(peers, b))
		return is_forwarded(peers, a);
	return peer_rtt_is_farther(atomic_load(&distance_of(peers, a)->rtt_ms),
				   atomic_load(&distance_of(peers, b)->rtt_ms));
}

void peers_sort_by_distance(struct peers *peers, uint32_t *nodes,
			    unsigned count)
{
	for (unsigned i = 1; i < count; i++) {
		uint32_t node = nodes[i];
		unsigned at = 0;

		while (at < i && !peers_is_farther(peers, nodes[at], node))
			at++;
		for (unsigned j = i; j > at; j--)
			nodes[j] = nodes[j - 1];
		nodes[at] = node;
	}
}

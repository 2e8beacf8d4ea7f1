/*
 * The routes of one loop (struct peers_route): which members are dialled, and
 * which link carries the traffic for a member without a working link.
 */
#include <string.h>

#include "node/mesh/peers_internal.h"

struct peers_route peers_route_to(const struct peers_side *side, uint32_t node)
{
	if (!side->has_routes)
		return (struct peers_route){ .node = node, .dials = true };
	for (unsigned i = 0; i < side->routes.count; i++)
		if (side->routes.at[i].node == node)
			return side->routes.at[i];
	return side->routes.others;
}

struct peers_conn *peers_conn_to(const struct peers_side *side, uint32_t node)
{
	const struct peers_peer *peer = peers_side_find(side, node);
	struct peers_conn *conn = peer ? peer->conn : NULL;

	return conn && conn->up && !conn->over ? conn : NULL;
}

struct peers_conn *peers_conn_towards(const struct peers_side *side,
				      uint32_t node)
{
	struct peers_conn *direct = peers_conn_to(side, node);
	struct peers_route route;
	struct peers_conn *via;

	if (direct && !side->has_detours)
		return direct;
	route = peers_route_to(side, node);
	via = peers_conn_to(side, route.via);
	return direct && (!via || route.indirect) ? direct : via;
}

static bool has_detours(const struct peers_routes *routes)
{
	for (unsigned i = 0; i < routes->count; i++)
		if (routes->at[i].via && !routes->at[i].indirect)
			return true;
	return false;
}

/* For peers_may_reach, which any thread may call. */
static void publish_forwarded(struct peers *peers)
{
	const struct peers_routes *routes = &peers->bulk.routes;
	bool forwarded[ARRAY_LEN(peers->forwarded)] = { false };

	for (unsigned i = 0; i < routes->count; i++)
		if (routes->at[i].via)
			forwarded[routes->at[i].node % ARRAY_LEN(forwarded)] =
				true;
	for (size_t i = 0; i < ARRAY_LEN(forwarded); i++)
		atomic_store(&peers->forwarded[i], forwarded[i]);
}

static void take_routes(struct peers_side *side, const void *routes,
			size_t size unused_arg)
{
	struct peers_route before[PEERS_MAX];
	unsigned count = side->count;

	for (unsigned i = 0; i < count; i++)
		before[i] = peers_route_to(side, side->peer[i]->row.node);
	side->routes = *(const struct peers_routes *)routes;
	side->has_routes = true;
	side->has_detours = has_detours(&side->routes);
	for (unsigned i = 0; i < count; i++)
		peers_side_rerouted(side->peer[i], &before[i]);
	if (side->kind == PEER_BULK)
		publish_forwarded(side->peers);
}

void peers_set_routes(struct peers *peers, const struct peers_routes *routes)
{
	peers_post_to_sides(peers, take_routes, routes, sizeof(*routes));
}

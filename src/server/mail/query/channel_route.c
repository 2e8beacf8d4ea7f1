/*
 * From a group to nodes.
 *
 * Voters come before standbys, which may lag far behind, and near voters before
 * distant ones. Among equally near ones, the first choice rotates with the
 * frontend and with the group, so that even one frontend uses all mail nodes:
 * any replica answers as well as the leader, after a read index.
 */
#include "server/mail/query/channel_route.h"

#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/members/roles.h"
#include "node/core/health/disk_health.h"
#include "node/core/node_read.h"
#include "node/mesh/peers_distance.h"
#include "server/core/conn/server.h"

struct route {
	const struct node *node;
	uint32_t *nodes;
	struct store_txn *txn; /* of the directory */
	unsigned count;
	unsigned max;
};

static void add(struct route *route, uint32_t node)
{
	if (node == route->node->identity.node || route->count == route->max ||
	    roles_is_witness(route->txn, node))
		return;
	for (unsigned i = 0; i < route->count; i++)
		if (route->nodes[i] == node)
			return;
	route->nodes[route->count++] = node;
}

/* The position of the replica with the n-th lowest node id. */
static unsigned nth_by_node(const struct directory_group *row, unsigned n)
{
	for (unsigned i = 0; i < row->replica_count; i++) {
		unsigned lower = 0;

		for (unsigned j = 0; j < row->replica_count; j++)
			lower += row->replicas[j].node < row->replicas[i].node;
		if (lower == n)
			return i;
	}
	return 0;
}

static void add_replicas(struct route *route, const struct directory_group *row)
{
	unsigned first =
		nth_by_node(row, (route->node->identity.node + row->group) %
					 row->replica_count);

	for (unsigned i = 0; i < row->replica_count; i++) {
		const struct directory_replica *replica =
			&row->replicas[(first + i) % row->replica_count];

		if (replica->role == DIRECTORY_REPLICA_VOTER)
			add(route, replica->node);
	}
	peers_sort_by_distance(route->node->peers, route->nodes, route->count);
	for (unsigned i = 0; i < row->replica_count; i++)
		add(route, row->replicas[i].node);
}

unsigned channel_route(const struct node *node, uint32_t group, uint32_t *nodes,
		       unsigned max)
{
	struct route route = { .node = node, .nodes = nodes, .max = max };
	struct directory_group *row;
	struct store_txn *txn;

	if (node->server->loopback && max > 0) {
		nodes[0] = node->identity.node;
		return 1;
	}
	if (!node_read_begin(node, 0, &txn))
		return 0;
	route.txn = txn;
	row = mem_zalloc(1, sizeof(*row));
	if (directory_group_find(txn, group, row) && row->replica_count > 0)
		add_replicas(&route, row);
	store_end(&txn);
	mem_free(row);
	return route.count;
}

uint32_t channel_route_next(const struct node *node, uint32_t *nodes,
			    unsigned count, unsigned *tried)
{
	unsigned first = (*tried)++;

	for (unsigned i = first; i < count; i++) {
		uint32_t peer = nodes[i];

		if (disk_health_avoids(node, peer))
			continue;
		nodes[i] = nodes[first];
		nodes[first] = peer;
		break;
	}
	return nodes[first];
}

bool channel_route_has_better(const struct node *node, uint32_t group,
			      uint32_t peer)
{
	uint32_t nodes[DIRECTORY_REPLICAS_MAX];
	unsigned count;

	if (!disk_health_avoids(node, peer))
		return false;
	count = channel_route(node, group, nodes, ARRAY_LEN(nodes));
	for (unsigned i = 0; i < count; i++)
		if (!disk_health_avoids(node, nodes[i]))
			return true;
	return false;
}

bool channel_route_has_nearer(const struct node *node, uint32_t group,
			      uint32_t peer)
{
	uint32_t nodes[DIRECTORY_REPLICAS_MAX];
	unsigned tried = 0;
	unsigned count;
	uint32_t best;

	if (peers_window(node->peers, peer) == PEER_WINDOW)
		return false; /* it is near: spare the transaction */
	count = channel_route(node, group, nodes, ARRAY_LEN(nodes));
	if (count == 0)
		return false;
	best = channel_route_next(node, nodes, count, &tried);
	return !disk_health_avoids(node, best) &&
	       peers_is_farther(node->peers, peer, best);
}

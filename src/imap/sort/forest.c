/*
 * Link-cut trees (Sleator and Tarjan, 1983). Each tree is split into paths, and
 * each path is a splay tree with ancestors on side 0. The `up` of a splay
 * tree's root is the parent of its path.
 */
#include "imap/sort/forest.h"

#include <stdbool.h>

static bool is_splay_root(const struct forest_node *nodes, uint32_t node)
{
	const struct forest_node *up = &nodes[nodes[node].up];

	return up->side[0] != node && up->side[1] != node;
}

static bool side_of(const struct forest_node *nodes, uint32_t node)
{
	return nodes[nodes[node].up].side[1] == node;
}

static void rotate_up(struct forest_node *nodes, uint32_t node)
{
	uint32_t up = nodes[node].up;
	bool side = side_of(nodes, node);
	uint32_t inner = nodes[node].side[!side];

	if (!is_splay_root(nodes, up))
		nodes[nodes[up].up].side[side_of(nodes, up)] = node;
	nodes[node].up = nodes[up].up;
	nodes[node].side[!side] = up;
	nodes[up].up = node;
	nodes[up].side[side] = inner;
	if (inner)
		nodes[inner].up = up;
}

static void splay(struct forest_node *nodes, uint32_t node)
{
	while (!is_splay_root(nodes, node)) {
		uint32_t up = nodes[node].up;

		if (!is_splay_root(nodes, up))
			rotate_up(nodes,
				  side_of(nodes, node) == side_of(nodes, up)
					  ? up
					  : node);
		rotate_up(nodes, node);
	}
}

/* Makes the node the root of a splay tree of exactly its ancestors. */
static void expose(struct forest_node *nodes, uint32_t node)
{
	uint32_t below = 0;

	for (uint32_t at = node; at; at = nodes[at].up) {
		splay(nodes, at);
		nodes[at].side[1] = below;
		below = at;
	}
	splay(nodes, node);
}

void forest_link(struct forest_node *nodes, uint32_t parent, uint32_t child)
{
	if (nodes[child].parent || parent == child)
		return;
	expose(nodes, child);
	expose(nodes, parent);
	/* It has stopped being a root only if both are in one tree. */
	if (nodes[child].up)
		return;
	nodes[child].up = parent;
	nodes[child].parent = parent;
}

void forest_cut(struct forest_node *nodes, uint32_t child)
{
	if (!nodes[child].parent)
		return;
	expose(nodes, child);
	nodes[nodes[child].side[0]].up = 0;
	nodes[child].side[0] = 0;
	nodes[child].parent = 0;
}

/*
 * Lasting faults of links (murdersim --links). A seed is a pattern:
 *
 *   1-64     three nodes: each subset of the six ways drops all packets
 *   65-128   the same, but only large packets
 *   129-256  both again, for two servers and a witness
 *   257-     random ways and kinds, mostly of five nodes, at times two patterns
 *            in a row or with a dead node
 *
 * The rules: a node that says "ready" takes mail for every user within 15 s. A
 * node says so if it reaches all nodes that it is connected with, and in each
 * group one of them is a voter that reaches a majority. A node reaches another
 * directly or by a detour. Then nothing changes any more, and `status` tells
 * the truth.
 */
#ifndef TEST_SIM_LINKS_H
#define TEST_SIM_LINKS_H

#include "world.h"

#define LINKS_MS 30000 /* for which a pattern lasts */

enum links_shape {
	LINKS_THREE,
	LINKS_PAIR,
	LINKS_FIVE,
	LINKS_SITES
};

enum links_shape links_shape_of(uint64_t seed);

/* Before the nodes start. */
void links_configure(struct world *world);

/* In a settled cluster: gives each mail group a user. */
void links_prepare(struct world *world);

/* Breaks the links, judges the cluster, and repairs them. */
void links_try(struct world *world, uint64_t seed);

#endif

/*
 * What the links that do not work mean for the failures that a cluster
 * survives.
 *
 * Two running nodes without a working link depend on the nodes that have one to
 * both. While one of those is left, everything works as with all links. Pure.
 */
#ifndef CLUSTER_LINK_SAFETY_H
#define CLUSTER_LINK_SAFETY_H

#include "cluster/plan/plan.h"

/* Nodes that may fail, whichever; UINT32_MAX if all links work. */
unsigned link_safety_may_fail(const struct plan_cluster *cluster);

/* Do two nodes outside the zone reach each other only through it, if at all? */
bool link_safety_needs_zone(const struct plan_cluster *cluster,
			    struct slice zone);

/* Do two nodes reach each other only through this one? `ends_r`: which. */
bool link_safety_needs_node(const struct plan_cluster *cluster, uint32_t node,
			    uint32_t ends_r[2]);

/* Of a member's links to running nodes. */
struct link_faults {
	unsigned certain;  /* broken or recovering */
	unsigned possible; /* those, and the ones that are merely down */
};

struct link_faults link_safety_faults(const struct plan_cluster *cluster,
				      const struct plan_member *member);

#endif

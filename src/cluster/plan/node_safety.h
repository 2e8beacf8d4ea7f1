/*
 * What a rolling restart must know of one node: whether it has caught up, and
 * whether the others can do without it. Pure.
 */
#ifndef CLUSTER_NODE_SAFETY_H
#define CLUSTER_NODE_SAFETY_H

#include "base/buf.h"
#include "cluster/plan/plan.h"

/* From best to worst. */
enum node_safety {
	NODE_MAY_STOP,
	NODE_IS_NEEDED,
	NODE_LACKS_MAJORITY, /* one of its groups has none even with it */
};

/* Unless it may stop, the reason is appended to `why`. */
enum node_safety node_safety_of(const struct plan_cluster *cluster,
				uint32_t node, struct buf *why);

/*
 * It has every replica that it should have, and each could stand in for one
 * that fails. That does not depend on other nodes, while its groups have a
 * leader and their voters.
 */
bool node_safety_is_caught_up(const struct plan_cluster *cluster,
			      const struct plan_member *member);

#endif

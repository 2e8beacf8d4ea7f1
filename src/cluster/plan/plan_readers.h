/*
 * A copy of a group's bodies is given up only after others have been read.
 * Damage that nothing has found yet could otherwise become a loss. Pure.
 */
#ifndef CLUSTER_PLAN_READERS_H
#define CLUSTER_PLAN_READERS_H

#include "base/buf.h"
#include "cluster/plan/plan_rules.h"

/*
 * Sets the readers of the step, which drops `dropped`. One is enough if another
 * replica has `replaced` it. If the group shrinks, a majority reads, so that a
 * verified copy outlasts any failure that the group tolerates.
 */
void plan_add_readers(struct plan_work *work,
		      const struct plan_replica *dropped, bool replaced);

/* Appends a line for each node that reads, or waits for others to read. */
void plan_describe_readers(const struct plan_cluster *cluster, struct buf *out);

#endif

/*
 * Knows which diverged replicas this node has (quarantine.h). On the main loop.
 */
#ifndef NODE_JOBS_QUARANTINE_WATCH_H
#define NODE_JOBS_QUARANTINE_WATCH_H

#include "node/core/node.h"

/* Around the move of a parked replica, during which it is listed nowhere. */
void quarantine_move_begin(struct quarantine *quarantine,
			   const struct node_group *group);
void quarantine_move_end(struct quarantine *quarantine);

/* Any thread. */
bool quarantine_is_moving(const struct quarantine *quarantine);

/* Appends the trouble if this node has diverged replicas, here or in place. */
void quarantine_describe(const struct quarantine *quarantine, struct buf *out);

#endif

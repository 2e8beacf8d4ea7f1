/*
 * Closes a mail group to new users while this node's replica of it nears its
 * size limit, and opens it again (closed_group.h). Each node judges its own
 * replicas, because store.map_size may differ between nodes. It also marks the
 * groups that are halted.
 */
#ifndef NODE_JOBS_FILL_WATCH_H
#define NODE_JOBS_FILL_WATCH_H

#include <stdbool.h>

/* Percent of the size at which store.fill_limit refuses additions. */
#define FILL_CLOSE_PERCENT 75
#define FILL_REOPEN_PERCENT 70

struct node;
struct replica;

/* Whether the replica nears its limit or is above it. It reads no table. */
bool fill_watch_is_near(const struct node *node, struct replica *replica);

#endif

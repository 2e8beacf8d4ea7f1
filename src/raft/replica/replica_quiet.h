/*
 * A group in which nothing happens goes quiet: Raft gets no ticks, and the
 * heartbeat between nodes (heartbeat.h) replaces its messages.
 */
#ifndef RAFT_REPLICA_QUIET_H
#define RAFT_REPLICA_QUIET_H

#include <stdbool.h>

#include "raft/net/heartbeat.h"

struct replica;

/* A leader goes quiet when its log has not changed for this long. */
#define REPLICA_QUIET_AFTER_MS 300

/* On the log loop: an item whose `to` is this replica. */
void replica_quiet_receive(struct replica *replica,
			   const struct heartbeat_item *item);

/* From any thread. */
bool replica_is_quiet(const struct replica *replica);

#endif

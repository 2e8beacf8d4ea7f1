/*
 * The heartbeat of one node to another. It replaces the Raft heartbeats of all
 * quiet groups that the two share (docs/design/log.md, "Quiet groups").
 *
 * It has an item for each such group, which names the replica's term and last
 * index. Nothing is remembered from one heartbeat to the next, so any may be
 * lost. The items of one turn of the log loop leave together.
 */
#ifndef RAFT_HEARTBEAT_H
#define RAFT_HEARTBEAT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/task.h"

/* Heartbeats leave at the multiples of this on the sender's clock. */
#define HEARTBEAT_MS 200

/* A heartbeat that has reached this many bytes leaves at once. */
#define HEARTBEAT_FULL (32 * 1024)

enum heartbeat_kind {
	HEARTBEAT_LEADS = 1,   /* to each follower */
	HEARTBEAT_FOLLOWS = 2, /* to the leader */
	HEARTBEAT_WAKE = 3,    /* the reply of a replica that does not follow */
};

struct heartbeat_item {
	uint32_t group;
	enum heartbeat_kind kind;
	uint64_t from; /* raft ids */
	uint64_t to;
	uint64_t term;
	uint64_t index;
	uint32_t report; /* of FOLLOWS: a hash of the follower's report */
};

/* Leaves out the nodes of the raft ids: the link knows them. */
void heartbeat_encode(const struct heartbeat_item *item, struct buf *out);

/* ERR_END after the last item; ERR_SYNTAX. */
must_use enum err heartbeat_next(struct slice *items, uint32_t from_node,
				 uint32_t to_node,
				 struct heartbeat_item *item_r);

/* `items` is borrowed. It may be lost. */
typedef void heartbeat_send(void *arg, uint32_t node, struct slice items);

struct heartbeat_peer;

/* One for each node; on its log loop. */
struct heartbeats {
	struct executor *loop;
	heartbeat_send *send;
	void *arg;

	struct heartbeat_peer *peers;
	unsigned peer_count;
	struct task task;
	bool posted;
};

void heartbeats_init(struct heartbeats *heartbeats, struct executor *loop,
		     heartbeat_send *send, void *arg);

/* After the loop has ended. It may also be zeroed. */
void heartbeats_fini(struct heartbeats *heartbeats);

void heartbeats_add(struct heartbeats *heartbeats,
		    const struct heartbeat_item *item);

#endif

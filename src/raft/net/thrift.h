/*
 * Thrifty replication: what the groups of a node share.
 *
 * A commit needs only a majority. The leader sends an entry at once to the
 * followers that complete one, and to the others up to THRIFT_LATE_MS later.
 * Those then read, sync and acknowledge many entries at a time. Frames are only
 * delayed, and each group keeps its order, so the protocol is unchanged. A
 * follower that fails delays a commit by no more than THRIFT_LATE_MS.
 *
 * All groups rank the other nodes alike, since a node saves a sync only if no
 * group needs one. io_thrift.c chooses the followers for one entry.
 *
 * Everything runs on the log loop.
 */
#ifndef RAFT_THRIFT_H
#define RAFT_THRIFT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/timer.h"
#include "raft/net/net.h"

/* The longest that a frame is held, and the most bytes held for one node. */
#define THRIFT_LATE_MS 10
#define THRIFT_HELD_MAX (256u * 1024)

/* So long after a command or a read, a follower has a waiting client. */
#define THRIFT_CLIENT_MS 100

/* So often an entry goes to all followers at once, to compare their speed. */
#define THRIFT_RACE_MS 50

/* Races in a row that a spare follower must win to be preferred. */
#define THRIFT_RACE_WINS 3

/* So long a node that has overtaken another is sent everything at once. */
#define THRIFT_PROVEN_MS 100

struct thrift_peer {
	uint32_t node;
	uint64_t rank; /* the highest is preferred */
	uint64_t proven_until_ms;
	unsigned wins;

	struct net_send *first; /* held frames, linked by `impl` */
	struct net_send *last;
	uint64_t held_bytes;
	uint64_t held_groups; /* a bit for each, modulo 64 */
};

struct thrift {
	/* For the replicas. A frame does not pass held ones of its group. */
	struct replica_net net;

	struct replica_net *links;
	struct timers *timers;
	struct timer late; /* set only while a frame is held */
	struct thrift_peer *peers;
	unsigned peer_count;
	unsigned holding; /* peers with held frames */
	uint64_t top_rank;
	uint64_t next_race_ms;
};

void thrift_init(struct thrift *thrift, struct replica_net *links,
		 struct timers *timers);

/* After the replicas were closed. It may also be zeroed. */
void thrift_fini(struct thrift *thrift);

/* Like net.send, but the frame may wait for others. */
void thrift_send_late(struct thrift *thrift, struct net_send *send);

/* Like net.send, for a frame that costs its node a sync: all may share it. */
void thrift_send_all(struct thrift *thrift, struct net_send *send);

/* Of the node of this raft id; valid until the next call of this file. */
struct thrift_peer *thrift_peer(struct thrift *thrift, uint64_t raft_id);

/* True once in THRIFT_RACE_MS: the next entry goes to all followers at once. */
bool thrift_take_race(struct thrift *thrift);

/* A spare follower was among the first to acknowledge an entry. */
void thrift_overtook(struct thrift *thrift, uint64_t raft_id, bool race);

#endif

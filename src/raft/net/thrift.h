/*
 * Thrifty replication: what the groups of a node share.
 *
 * A commit needs only a majority. The leader sends an entry at once to the
 * followers that complete one, and to the others with its next heartbeats.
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

/* The longest that frames are held if they are hurried. */
#define THRIFT_LATE_MS 10

/* The longest otherwise. It is longer than any interval of heartbeats. */
#define THRIFT_UNHURRIED_MS 120

#define THRIFT_HELD_MAX (256u * 1024) /* bytes, for one node */

/* So long after a command or a read, a follower has a waiting client. */
#define THRIFT_CLIENT_MS 100

/*
 * One entry goes to all followers at once, to compare their speed, when both
 * this time and so many entries have passed.
 */
#define THRIFT_RACE_MS 50
#define THRIFT_RACE_ENTRIES 16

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
	struct timer unhurried; /* set only while a frame is held */
	uint64_t due_ms;        /* of that timer */
	struct timer late;      /* set only while somebody hurries */
	unsigned hurrying;
	struct thrift_peer *peers;
	unsigned peer_count;
	unsigned holding; /* peers with held frames */
	uint64_t top_rank;
	uint64_t next_race_ms;
	unsigned unraced; /* entries since the last race */
};

void thrift_init(struct thrift *thrift, struct replica_net *links,
		 struct timers *timers);

/* After the replicas were closed. It may also be zeroed. */
void thrift_fini(struct thrift *thrift);

/* Like net.send, but the frame may wait for others. */
void thrift_send_late(struct thrift *thrift, struct net_send *send);

/* Like net.send, for a frame that costs its node a sync: all may share it. */
void thrift_send_all(struct thrift *thrift, struct net_send *send);

/* With the heartbeats: all held frames leave. */
void thrift_release(struct thrift *thrift);

/* The frames that are held now leave within THRIFT_LATE_MS. */
void thrift_release_soon(struct thrift *thrift);

/*
 * The same, unless all callers have relented by then. Each call needs its
 * thrift_relent.
 */
void thrift_hurry(struct thrift *thrift);
void thrift_relent(struct thrift *thrift);

/* Of the node of this raft id; valid until the next call of this file. */
struct thrift_peer *thrift_peer(struct thrift *thrift, uint64_t raft_id);

/* Once for each entry. True: it goes to all followers at once. */
bool thrift_take_race(struct thrift *thrift);

/* A spare follower was among the first to acknowledge an entry. */
void thrift_overtook(struct thrift *thrift, uint64_t raft_id, bool race);

#endif

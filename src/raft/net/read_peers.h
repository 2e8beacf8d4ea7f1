/*
 * Which peer a node asks to confirm its reads.
 *
 * With up to three voters, one other voter completes a majority. All groups of
 * a node prefer the same peer, so that their requests share a write. That is
 * the peer that most recently answered first when two were asked. The choice
 * affects only speed.
 *
 * One for each node, on the log loop. Zeroed: no preference.
 */
#ifndef RAFT_READ_PEERS_H
#define RAFT_READ_PEERS_H

#include <stdint.h>

/* Nodes whose ids are equal modulo this share a rank. */
#define READ_PEERS_RANKS 64

struct read_peers {
	uint64_t races;
	uint64_t won[READ_PEERS_RANKS]; /* the last race that the node won */
};

static inline uint64_t *read_peers_rank(struct read_peers *peers,
					uint64_t raft_id)
{
	return &peers->won[(raft_id >> 32) % READ_PEERS_RANKS];
}

static inline void read_peers_won(struct read_peers *peers, uint64_t raft_id)
{
	*read_peers_rank(peers, raft_id) = ++peers->races;
}

static inline uint64_t read_peers_choose(struct read_peers *peers, uint64_t a,
					 uint64_t b)
{
	return *read_peers_rank(peers, b) > *read_peers_rank(peers, a) ? b : a;
}

#endif

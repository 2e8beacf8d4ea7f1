/*
 * Whether an open link carries data (docs/design/links.md).
 *
 * Each tick sends a PING, at times behind padding that fills whole packets. TCP
 * keeps the order, so its PONG proves that the padding has arrived too. Pure.
 * Zeroed: nothing is known.
 */
#ifndef PEER_PROBE_H
#define PEER_PROBE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "peer/rtt.h"

/* More than a jumbo frame holds. It also precedes each HELLO. */
#define PEER_PROBE_SIZE 9216
#define PEER_PROBE_EVERY 5 /* ticks */

/* With each PING on a suspect link: a lossy or throttled one stalls on it. */
#define PEER_PROBE_SUSPECT_SIZE ((size_t)64 * 1024)

/* A PING that is unanswered for this many ticks stalls a link. */
#define PEER_PROBE_STALL_TICKS 2
#define PEER_PROBE_SUSPECT_STALL_TICKS 1

/* A sample of this many segments is lossy if one in so many was resent. */
#define PEER_PROBE_SAMPLE 40
#define PEER_PROBE_LOSSY_ONE_IN 8

/* Neither counts if this much has moved meanwhile: the link is merely busy. */
#define PEER_PROBE_BUSY_BYTES ((uint64_t)256 * 1024)

struct peer_probe {
	/* The owner's to set before a tick. */
	uint64_t moved_bytes; /* received, and taken by the kernel */
	bool suspect;

	bool stalled; /* until the PONG arrives */
	unsigned ticks;
	unsigned late_ticks;
	uint64_t ping_ms; /* identifies the PING that is late */
	uint64_t moved_before;

	/* at the start of the sample */
	uint32_t sample_sent;
	uint32_t sample_resent;
	uint64_t sample_moved;
};

/*
 * Judges the outstanding PING. If there is none, returns true: the caller sends
 * `*padding_r` bytes of padding and a PING. Counting ticks instead of time
 * keeps a process that stood still from blaming its links.
 */
bool peer_probe_tick(struct peer_probe *probe, struct peer_rtt *rtt,
		     uint64_t now_ms, size_t *padding_r);

/* Takes TCP's counts of segments. True: a sample has ended, and was lossy. */
bool peer_probe_is_lossy(struct peer_probe *probe, uint32_t sent,
			 uint32_t resent);

#endif

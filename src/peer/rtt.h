/*
 * The round-trip time of a link, measured with one PING at a time.
 *
 * Windows use the latest sample, because credit waits in the same queues as a
 * PING. The choice of a replica uses the minimum of a few seconds, which load
 * hardly changes. Pure. Zeroed: nothing is known.
 */
#ifndef PEER_RTT_H
#define PEER_RTT_H

#include <stdbool.h>
#include <stdint.h>

#define PEER_RTT_INTERVAL_MS 100 /* at least, between two PINGs */
#define PEER_RTT_PERIOD_MS 900   /* below the interval of an idle link */
#define PEER_RTT_PERIODS 3

struct peer_rtt {
	bool waiting;
	uint64_t sent_ms;
	uint32_t latest_ms; /* at least 1; 0: no sample yet */
	uint64_t period_end_ms;
	uint32_t minima_ms[PEER_RTT_PERIODS]; /* newest first */
};

/* True: the caller sends a PING now. */
bool peer_rtt_begin(struct peer_rtt *rtt, uint64_t now_ms);

/* A PONG has arrived. One without a PING is ignored. */
void peer_rtt_end(struct peer_rtt *rtt, uint64_t now_ms);

/* The lowest sample of the last periods; 0 until each has one. */
uint32_t peer_rtt_minimum_ms(const struct peer_rtt *rtt);

/* The bytes that a stream should have in flight on this link. */
uint32_t peer_rtt_window(const struct peer_rtt *rtt);

/* Is minimum `a_ms` clearly above `b_ms`? False if either is unknown. */
bool peer_rtt_is_farther(uint32_t a_ms, uint32_t b_ms);

#endif

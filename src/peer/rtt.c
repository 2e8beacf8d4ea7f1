/*
 * Round-trip times, and what follows from them (rtt.h).
 */
#include "peer/rtt.h"

#include "base/fault.h"
#include "peer/mux.h"

/* Up to this, a delay may be only the scheduling of busy machines. */
#define NOISE_MS 4

/* A window allows one stream about 1 Gbit/s. */
#define BYTES_PER_MS (128 * 1024)

#define SAMPLE_MAX_MS 60000

bool peer_rtt_begin(struct peer_rtt *rtt, uint64_t now_ms)
{
	if (rtt->waiting || now_ms - rtt->sent_ms < PEER_RTT_INTERVAL_MS)
		return false;
	rtt->waiting = true;
	rtt->sent_ms = now_ms;
	return true;
}

void peer_rtt_end(struct peer_rtt *rtt, uint64_t now_ms)
{
	uint64_t ms = now_ms > rtt->sent_ms ? now_ms - rtt->sent_ms : 1;

	if (!rtt->waiting)
		return;
	rtt->waiting = false;
	rtt->latest_ms = ms < SAMPLE_MAX_MS ? (uint32_t)ms : SAMPLE_MAX_MS;
	if (now_ms >= rtt->period_end_ms) {
		rtt->period_end_ms = now_ms + PEER_RTT_PERIOD_MS;
		for (unsigned i = PEER_RTT_PERIODS - 1; i > 0; i--)
			rtt->minima_ms[i] = rtt->minima_ms[i - 1];
		rtt->minima_ms[0] = rtt->latest_ms;
	} else if (rtt->latest_ms < rtt->minima_ms[0]) {
		rtt->minima_ms[0] = rtt->latest_ms;
	}
}

uint32_t peer_rtt_minimum_ms(const struct peer_rtt *rtt)
{
	uint32_t lowest = rtt->minima_ms[0];

	for (unsigned i = 1; i < PEER_RTT_PERIODS; i++)
		if (rtt->minima_ms[i] < lowest)
			lowest = rtt->minima_ms[i];
	return lowest;
}

uint32_t peer_rtt_window(const struct peer_rtt *rtt)
{
	if (rtt->latest_ms <= NOISE_MS)
		return PEER_WINDOW;
	if (rtt->latest_ms >= PEER_WINDOW_MAX / BYTES_PER_MS)
		return PEER_WINDOW_MAX;
	return rtt->latest_ms * BYTES_PER_MS;
}

bool peer_rtt_is_farther(uint32_t a_ms, uint32_t b_ms)
{
	return b_ms > 0 &&
	       a_ms > b_ms + b_ms / 4 + TUNED(rtt_noise_ms, NOISE_MS);
}

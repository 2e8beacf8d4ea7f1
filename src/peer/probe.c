/*
 * Probes of an open link (probe.h).
 */
#include "peer/probe.h"

#include "base/fault.h"

static size_t padding_of(struct peer_probe *probe)
{
	if (MUTANT("small_probes"))
		return 0;
	if (probe->suspect)
		return PEER_PROBE_SUSPECT_SIZE;
	return ++probe->ticks % PEER_PROBE_EVERY == 0 ? PEER_PROBE_SIZE : 0;
}

bool peer_probe_tick(struct peer_probe *probe, struct peer_rtt *rtt,
		     uint64_t now_ms, size_t *padding_r)
{
	unsigned stall_ticks = probe->suspect ? PEER_PROBE_SUSPECT_STALL_TICKS
					      : PEER_PROBE_STALL_TICKS;
	bool sends = peer_rtt_begin(rtt, now_ms);

	if (!rtt->waiting || rtt->sent_ms != probe->ping_ms ||
	    probe->moved_bytes >= probe->moved_before + PEER_PROBE_BUSY_BYTES) {
		probe->ping_ms = rtt->sent_ms;
		probe->moved_before = probe->moved_bytes;
		probe->late_ticks = 0;
	} else if (++probe->late_ticks >= stall_ticks) {
		probe->stalled = true;
	}
	*padding_r = sends ? padding_of(probe) : 0;
	return sends;
}

bool peer_probe_is_lossy(struct peer_probe *probe, uint32_t sent,
			 uint32_t resent)
{
	uint32_t count = sent - probe->sample_sent;
	uint32_t lost = resent - probe->sample_resent;
	bool is_busy = probe->moved_bytes >=
		       probe->sample_moved + PEER_PROBE_BUSY_BYTES;

	if (count < PEER_PROBE_SAMPLE)
		return false;
	probe->sample_sent = sent;
	probe->sample_resent = resent;
	probe->sample_moved = probe->moved_bytes;
	return lost >= count / PEER_PROBE_LOSSY_ONE_IN &&
	       (probe->suspect || !is_busy);
}

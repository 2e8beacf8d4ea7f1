/*
 * The verdict on a disk (disk_score.h).
 */
#include "node/core/health/disk_score.h"

#include "base/pack.h"

enum {
	FLAG_SICK = 1 << 0,
	FLAG_FULL = 1 << 1,
};

/* The value at `rank` in ascending order. */
static uint32_t nth_lowest(const uint32_t *values, size_t count, size_t rank)
{
	uint32_t found = 0;

	for (size_t i = 0; i < count; i++) {
		size_t lower = 0;

		for (size_t j = 0; j < count; j++)
			lower += values[j] < values[i];
		if (lower <= rank && values[i] > found)
			found = values[i];
	}
	return found;
}

/*
 * A disk is slow if most peers are much faster, so a load that slows half of
 * the nodes evicts none. For a stalled disk, one fast peer is enough. A sick
 * disk has to get below half of the limits.
 */
static bool judge(struct disk_score *score, uint32_t own_ms,
		  const uint32_t *peers_ms, size_t count)
{
	uint64_t weighted = (uint64_t)own_ms * (score->sick ? 2 : 1);
	uint32_t reference;

	if (count == 0 || weighted < DISK_SLOW_MS)
		return false;
	reference = nth_lowest(peers_ms, count,
			       weighted >= DISK_STALL_MS ? 0 : count / 2);
	if (weighted < (uint64_t)reference * DISK_SLOW_RATIO)
		return false;
	score->own_ms = own_ms;
	score->peers_ms = reference;
	return true;
}

static void fall_sick(struct disk_score *score)
{
	if (score->recovery_ms == 0 || score->fast_ms >= DISK_RELAPSE_MS)
		score->recovery_ms = DISK_RECOVERY_MS;
	else if (score->recovery_ms < DISK_RECOVERY_MAX_MS / 2)
		score->recovery_ms *= 2;
	else
		score->recovery_ms = DISK_RECOVERY_MAX_MS;
	score->sick = true;
	score->slow_ms = 0;
	score->fast_ms = 0;
}

void disk_score_step(struct disk_score *score, uint32_t own_ms,
		     const uint32_t *peers_ms, size_t peer_count)
{
	bool slow = judge(score, own_ms, peers_ms, peer_count);

	if (score->fast_ms < DISK_RELAPSE_MS)
		score->fast_ms += DISK_STEP_MS;
	if (score->sick) {
		if (slow)
			score->fast_ms = 0;
		score->sick = score->fast_ms < score->recovery_ms;
	} else if (slow) {
		score->slow_ms += DISK_STEP_MS;
		if (score->slow_ms >= DISK_SICK_AFTER_MS)
			fall_sick(score);
	} else if (score->slow_ms > 0) {
		/* Slow for more than a third of the time adds up. */
		score->slow_ms -= DISK_STEP_MS / 2;
	}
}

void disk_report_encode(const struct disk_report *report, struct buf *out)
{
	pack_u32(out, report->latency_ms);
	pack_u8(out, (uint8_t)((report->sick ? FLAG_SICK : 0) |
			       (report->full ? FLAG_FULL : 0)));
}

bool disk_report_decode(struct slice in, struct disk_report *report_r)
{
	struct unpack fields = unpack_of(in);
	uint32_t latency_ms = unpack_u32(&fields);
	uint8_t flags = unpack_u8(&fields);

	*report_r = (struct disk_report){
		.latency_ms = latency_ms,
		.sick = (flags & FLAG_SICK) != 0,
		.full = (flags & FLAG_FULL) != 0,
	};
	return unpack_ok(&fields);
}

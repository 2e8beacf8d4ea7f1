/*
 * Decides whether a node's disk is sick, from its latency and that of its
 * peers, and encodes what nodes report about their disks. Pure.
 *
 * The score counts steps and not time, so a process that was paused does not
 * take its one long sample for a slow disk.
 */
#ifndef NODE_HEALTH_DISK_SCORE_H
#define NODE_HEALTH_DISK_SCORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"

#define DISK_STEP_MS 250 /* between two calls of disk_score_step */

#define DISK_SLOW_MS 150  /* a lower latency is never slow */
#define DISK_SLOW_RATIO 5 /* of a slow disk's latency to that of its peers */
#define DISK_STALL_MS 4000

#define DISK_SICK_AFTER_MS 3000 /* of being slow */

/* A sick disk must be fast for this long. Each relapse doubles the time. */
#define DISK_RECOVERY_MS 10000
#define DISK_RECOVERY_MAX_MS (5 * 60 * 1000)
#define DISK_RELAPSE_MS (10 * 60 * 1000) /* a later one is a new case */

/* Zeroed: healthy. */
struct disk_score {
	bool sick;
	uint32_t own_ms; /* the two latencies at the last slow step */
	uint32_t peers_ms;

	/* private */
	uint32_t slow_ms;
	uint32_t fast_ms; /* since the last slow step while sick */
	uint32_t recovery_ms;
};

/* `peers_ms` has the latency of each peer that reports one. */
void disk_score_step(struct disk_score *score, uint32_t own_ms,
		     const uint32_t *peers_ms, size_t peer_count);

struct disk_report {
	uint32_t latency_ms; /* the highest of the last seconds */
	bool sick;
	bool full; /* it cannot store the bodies that it lacks */
};

void disk_report_encode(const struct disk_report *report, struct buf *out);

/* False if it is too short. Later releases may add flags and fields. */
must_use bool disk_report_decode(struct slice in, struct disk_report *report_r);

#endif

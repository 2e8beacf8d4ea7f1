/*
 * The job that decides when the bodies are swept.
 *
 * A sweep drops what no hold and no row of any local group names. It runs an
 * hour after the start, then once a day, when `murderctl sweep` asks, and on a
 * full disk whenever mail may have been expunged; never before every local
 * group has caught up (architecture.md 4, F3).
 */
#ifndef SERVER_UPKEEP_H
#define SERVER_UPKEEP_H

#include <stdint.h>

#include "base/err.h"

#define UPKEEP_MS 5000 /* the period of the jobs on the body store */

/* As the payload of TOLD_SWEEP: a node that is due need not wipe at once. */
#define UPKEEP_SWEEP_ONLY SLICE_LIT("bodies")

struct upkeep;

struct upkeep_result {
	enum err err;    /* UNAVAILABLE: not caught up, or a group is parked */
	uint64_t bodies; /* dropped */
	uint64_t holds;
	uint64_t octets; /* of segments given back to the disk */
};

typedef void upkeep_done(void *arg, const struct upkeep_result *result);

/*
 * Sweeps as soon as all groups have caught up, for which it waits up to half a
 * minute; `done` runs later, on the main loop. If an automatic sweep is under
 * way, this one follows it. It is a full sweep.
 * ERR_BUSY: another caller's sweep is under way, ERR_UNAVAILABLE: a group is
 * parked; `done` will not run.
 */
must_use enum err upkeep_sweep(struct upkeep *upkeep, upkeep_done *done,
			       void *arg);

/* The sweeps that have succeeded since the start. On the main loop. */
uint64_t upkeep_sweep_count(const struct upkeep *upkeep);

/* Makes the next automatic sweep a full one, due now. On the main loop. */
void upkeep_sweep_soon(struct upkeep *upkeep);

/*
 * The node has found the identity of the bucket: sweeps that begin within `ms`
 * may drop the copies of placed bodies. 0 ends that.
 */
void upkeep_trust_bucket(struct upkeep *upkeep, uint64_t ms);

/*
 * The disk is full: sweeps if a mail group has changed since the last time.
 * To be called regularly while that lasts, on the main loop.
 */
void upkeep_reclaim(struct upkeep *upkeep);

/*
 * A replica is about to be published, or has left: nothing is dropped before
 * all that are here have caught up. On the main loop.
 */
void upkeep_groups_changed(struct upkeep *upkeep);

#endif

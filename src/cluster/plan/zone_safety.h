/*
 * Which zones may fail now without an outage or a loss of mail. The nodes that
 * have no zone count as one. Pure.
 */
#ifndef CLUSTER_ZONE_SAFETY_H
#define CLUSTER_ZONE_SAFETY_H

#include "cluster/plan/plan.h"

struct zone_verdict {
	struct slice zone;
	bool may_fail;
	const char *why; /* it may not; else "" */
};

struct zone_safety {
	struct zone_verdict *zones; /* in the order of their first members */
	unsigned count;             /* 0 if all members are in one zone */
};

/* The result is in the arena. */
struct zone_safety zone_safety_of(const struct plan_cluster *cluster,
				  struct arena *arena);

/* Appends the end of the verdict: ", or any one zone"; or nothing. */
void zone_safety_summary(const struct zone_safety *safety, struct buf *out);

/* Appends "zone a may fail", or "zone a must not fail: " and the reason. */
void zone_verdict_describe(const struct zone_verdict *verdict, struct buf *out);

#endif

/*
 * Tells by the bucket whether a twin uses the cluster's prefix: a clone that
 * has the same era, or the cluster itself before its disks were put back. See
 * docs/design/buckets/jobs.md.
 */
#ifndef SERVER_ADMIN_OBJECTS_BEACON_H
#define SERVER_ADMIN_OBJECTS_BEACON_H

#include "server/admin/objects/job.h"
#include "server/admin/objects/standing.h"

#define BEACON_PERIOD_MS 600000
#define BEACONS_MAX 1000 /* that one run judges */

struct beacon {
	uint32_t node;
	uint64_t token;
};

/* Zeroed at first. */
struct beacons {
	bool renews; /* also write a new one; a node's only such job */

	struct standing_list foreign; /* the result: a twin's tokens */
	struct bucket_job job;

	/* private */
	struct standing standing;
	struct beacon *listed; /* after the judgement, those to delete */
	size_t count;
	unsigned refusals; /* of those deletions */
	char *page;
	struct standing_list own; /* this node's tokens, the newest first */
};

/* Also records `foreign` in the directory. ERR_CANCELLED: it may not write. */
must_use struct flow_next beacons_run(struct flow *parent,
				      struct beacons *beacons, unsigned next);

/* Not while it runs. */
void beacons_fini(struct beacons *beacons);

#endif

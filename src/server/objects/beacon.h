/*
 * Tells by the bucket whether a twin uses the cluster's prefix: a clone that
 * has the same era, or the cluster itself before its disks were put back. The
 * former prefixes count too once the cluster deletes there. See
 * docs/design/buckets/jobs.md.
 */
#ifndef SERVER_OBJECTS_BEACON_H
#define SERVER_OBJECTS_BEACON_H

#include "server/objects/job.h"
#include "server/objects/standing.h"

#define BEACON_PERIOD_MS 600000
#define BEACONS_MAX 1000 /* that one run judges */

/* So long a beacon shows that its cluster runs. */
#define BEACON_ALIVE_MS 3600000u

struct beacon {
	uint64_t prefix;
	uint32_t node;
	uint64_t token;
	bool is_recent;
};

enum beacons_task {
	BEACONS_NOTE,  /* records `foreign`, and deletes old beacons */
	BEACONS_RENEW, /* also writes a new one; a node's only such job */
	BEACONS_LOOK,  /* changes nothing */
	BEACONS_LOOK_AT_FORMER, /* likewise, under the former prefixes alone */
};

/* Zeroed at first. */
struct beacons {
	enum beacons_task task;

	struct standing_list foreign; /* the result: a twin's tokens */
	bool is_alive; /* one of those is from the last BEACON_ALIVE_MS */
	struct bucket_job job;

	/* private */
	struct standing standing;
	struct standing_list prefixes; /* that it looks at */
	size_t prefix_at;
	struct beacon *listed; /* after the judgement, those to delete */
	size_t count;
	unsigned refusals;        /* of those deletions */
	struct standing_list own; /* this node's tokens, the newest first */
};

/* ERR_CANCELLED: the cluster may not write. */
must_use struct flow_next beacons_run(struct flow *parent,
				      struct beacons *beacons, unsigned next);

/* Not while it runs. */
void beacons_fini(struct beacons *beacons);

#endif

/*
 * Watches what this node needs to serve old mail, for `murderctl status`: the
 * setting, the keys, the store and its objects. It also reports the node's keys
 * to the directory. On the main loop.
 */
#ifndef SERVER_OBJECTS_BUCKET_WATCH_H
#define SERVER_OBJECTS_BUCKET_WATCH_H

#include "server/health/trouble_checks.h"
#include "server/objects/standing.h"

#define BUCKET_TICK_MS 500
#define BUCKET_WELL_MS                                        \
	600000 /* between checks of the store and of the keys \
		*/
#define BUCKET_UNWELL_MS 3000
#define BUCKET_SLOW_MS 2000 /* for a small read, on average */

/* It runs on every node, also without the setting `objects`. */
extern const struct job_type bucket_watch_job;
extern const struct job_type bucket_probe_job;

/*
 * TOLD_OBJECTS_REACH. "?": the sender cannot read from the store, and the
 * others are to try. "!": the sender has done so since.
 */
#define BUCKET_REACH_ASKED SLICE_LIT("?")
void bucket_probe_take(struct node *node, uint32_t from, struct slice payload);

/* What the last tick has read. */
struct bucket_view {
	struct standing standing;
	uint64_t token;       /* of the bucket's identity */
	bool needs_bucket;    /* this node has mail, which may move there */
	bool collects;        /* this node, so it also writes the beacons */
	struct bucket_usage { /* of the groups that have a replica here */
		uint64_t bodies;
		uint64_t bytes;
	} usage;
};

const struct bucket_view *bucket_view(const struct node *node);

/* The troubles objects_keys, objects_store, objects_lost, objects_stalled. */
trouble_check_fn check_objects_keys;
trouble_check_fn check_objects_store;
trouble_check_fn check_objects_lost;
trouble_check_fn check_objects_uploads;

#endif

/*
 * Watches what this node needs to serve old mail, for `murderctl status`: the
 * setting, the keys, the store and its objects. It also reports the node's keys
 * to the directory. A service of the main loop.
 */
#ifndef SERVER_OBJECTS_BUCKET_WATCH_H
#define SERVER_OBJECTS_BUCKET_WATCH_H

#include "server/health/trouble_checks.h"

#define BUCKET_SLOW_MS 2000 /* for a small read, on average */

struct bucket_watch;

/* It runs on every node, also without the setting `objects`. */
struct bucket_watch *bucket_watch_new(struct node *node);
void bucket_watch_stop(struct bucket_watch *watch);
bool bucket_watch_is_busy(const struct bucket_watch *watch);
void bucket_watch_free(struct bucket_watch **watchp);

/*
 * TOLD_OBJECTS_REACH. "?": the sender cannot read from the store, and the
 * others are to try. "!": the sender has done so since.
 */
void bucket_watch_take(struct node *node, uint32_t from, struct slice payload);

/* Of the groups that have a replica on this node. */
struct bucket_usage {
	uint64_t bodies;
	uint64_t bytes;
};

/* As of the last tick. */
struct bucket_usage bucket_watch_usage(const struct bucket_watch *watch);

/* The troubles objects_keys, objects_store, objects_lost, objects_stalled. */
trouble_check_fn check_objects_keys;
trouble_check_fn check_objects_store;
trouble_check_fn check_objects_lost;
trouble_check_fn check_objects_uploads;

#endif

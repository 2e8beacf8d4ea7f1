/*
 * Acts on damage that a reader has met in the LMDB file of a replica.
 *
 * If another replica is healthy, the damaged one is rebuilt from it in place.
 * Otherwise it goes on serving its intact rows and is reported. The file
 * `damaged` in its directory keeps the report across restarts, until a check
 * of the whole file passes. A damaged body index is rebuilt from the segments.
 *
 * On the main loop.
 */
#ifndef NODE_DAMAGE_WATCH_H
#define NODE_DAMAGE_WATCH_H

#include <stdbool.h>

struct damage_watch;
struct node;
struct node_group;

/* The life cycle of a service (services.c). */
struct damage_watch *damage_watch_new(struct node *node);
void damage_watch_stop(struct damage_watch *watch);
bool damage_watch_is_busy(const struct damage_watch *watch);
void damage_watch_free(struct damage_watch **watchp);

/* The replica's file is damaged, and not yet replaced and checked. */
bool damage_watch_suspects(const struct node_group *group);

#endif

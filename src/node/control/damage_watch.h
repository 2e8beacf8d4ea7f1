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

struct node_group;

/* The replica's file is damaged, and not yet replaced and checked. */
bool damage_watch_suspects(const struct node_group *group);

#endif

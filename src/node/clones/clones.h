/*
 * Decides which of two processes with one member's key is that member, and
 * keeps the file `home` (docs/design/copies.md). On the main loop.
 *
 * A process that the mesh has refused, or that inquires before its start, is a
 * claim. This node then calls the member, directly and through the others. If
 * another process answers, the claimant is a copy. If the member has been
 * silent long enough, the claimant's home is admitted.
 */
#ifndef NODE_CLONES_CLONES_H
#define NODE_CLONES_CLONES_H

#include <jansson.h>

#include "node/core/node.h"

struct clones;

/* On the bulk loop. False: it is no inquiry, and stays the caller's. */
bool clones_take_inquiry(struct node *node, struct peers_asked *asked);

/* TOLD_ROLL_CALL */
void clones_take_roll_call(struct node *node, uint32_t from,
			   struct slice payload);

/* The copies that any member has refused in the last day, for `status`. */
json_t *clones_json(const struct clones *clones);

/* That of struct home. */
uint64_t clones_era(const struct clones *clones);

#endif

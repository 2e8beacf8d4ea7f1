/*
 * The end of a node that learns that it was removed from its cluster.
 *
 * After `recover` or `remove --lose-bodies` it may have the only copy of some
 * mail. So it tells the cluster that it is back, and applies its whole log for
 * `murderctl salvage`, before it stops for good. It deletes nothing.
 *
 * All calls are made on the main loop.
 */
#ifndef NODE_REMOVED_H
#define NODE_REMOVED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

/* The request on a join link, and its answers. */
#define REMOVED_CALL "removed node"
#define REMOVED_LOSS "loss"
#define REMOVED_NO_LOSS "no loss"

struct node;
struct removed;

/* Its life cycle (services.c). */
struct removed *removed_new(struct node *node);
bool removed_is_busy(const struct removed *removed);
void removed_free(struct removed **removedp);

/* `peer` has said so; 0: the node's own directory. It may be called again. */
void removed_begin(struct removed *removed, uint32_t peer);

/* It has begun. Any thread; `removed` may be NULL. */
bool removed_has_begun(const struct removed *removed);

/* Appends what an operator should do with this node's data. */
void removed_advise(const struct node *node, struct buf *out);

#endif

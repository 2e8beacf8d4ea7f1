/*
 * Serves the headers and previews of placed bodies from the tables, so that no
 * reader of those waits for the store. Any thread.
 */
#ifndef NODE_OBJECT_HEADS_H
#define NODE_OBJECT_HEADS_H

#include "node/core/node.h"
#include "node/core/trust/copy_settings.h"

/* The directory's setting that is written before the first upload. */
#define OBJECT_PREFIXES_SETTING COPY_SETTING_PREFIX "objects.prefixes"

struct object_heads;

/*
 * From now on, body_read finds the headers in all groups of this node, if the
 * node has the setting `objects` or the cluster has placed a body.
 */
struct object_heads *object_heads_new(struct node *node);
void object_heads_free(struct object_heads **headsp);

/* For a node without the setting that has met a group with objects. */
void object_heads_turn_on(struct object_heads *heads);

/* Has the cluster ever placed a body? A node without the setting knows too. */
bool object_heads_may_exist(struct node *node);

/*
 * The cached structure of that body, with its preview if the group has one.
 * The result borrows from `structure` or `scratch`, and must not be stored.
 */
struct slice object_heads_add_preview(struct store_txn *txn,
				      const struct sha256 *hash,
				      struct slice structure,
				      struct buf *scratch);

#endif

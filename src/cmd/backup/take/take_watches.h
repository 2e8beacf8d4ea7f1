/*
 * Stores the watches of the trees (take_feed.h) in a snapshot, so that another
 * process can go on with the feed (docs/design/buckets/changes.md).
 *
 * A root's "watches" has an array of HASHes for each of its layers. They are
 * only a hint: a tree without a watch is listed again.
 */
#ifndef CMD_BACKUP_TAKE_WATCHES_H
#define CMD_BACKUP_TAKE_WATCHES_H

#include "backup/blobs.h"
#include "backup/tree_list.h"

/* After a new layer `n` was stored: it replaces the arrays from there on. */
void watches_store(struct blobs *blobs, json_t *watches, size_t n,
		   const struct tree_list *trees);

/*
 * Gives the trees of the root their watches. Returns its "watches", without the
 * documents that cannot be used.
 */
json_t *watches_load(struct blobs *blobs, const json_t *root,
		     struct tree_list *trees);

#endif

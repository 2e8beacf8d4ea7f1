/*
 * The trees of a snapshot in layers (docs/design/buckets/changes.md). A root
 * has the hashes of its "layers", and a later layer overrides the earlier ones.
 * A new snapshot shares the earlier layers with the last one.
 *
 * Layers are numbered from 1. An entry or a removed name of layer 0 is not
 * stored yet.
 */
#ifndef BACKUP_TREE_LAYERS_H
#define BACKUP_TREE_LAYERS_H

#include "backup/blobs.h"
#include "backup/tree_list.h"

#define TREE_LAYERS_MAX 40 /* each is less than half of the one before */

/*
 * Reads all but the first `skipped` layers into an empty list. Returns the
 * names that they remove, each with its layer. NULL: one is missing or damaged.
 */
json_t *tree_layers_load(struct blobs *blobs, const json_t *hashes,
			 size_t skipped, struct tree_list *trees);

/*
 * The trees `now` take the place of `before`. Those that are equal get their
 * layer, and those that are gone are added to `removed`.
 */
void tree_layers_compare(struct tree_list *before, struct tree_list *now,
			 bool with_watches, json_t *removed);

/*
 * Stores what has layer 0, and updates all three to the new layers. Returns the
 * number of the new layer; 0: nothing has changed.
 */
size_t tree_layers_store(struct blobs *blobs, json_t *hashes,
			 struct tree_list *trees, json_t *removed);

/*
 * Gives the trees by which the layers `now` differ from `before`, and perhaps
 * others, in an empty list. False: that would take reading all of them.
 */
bool tree_layers_differ(struct blobs *blobs, const json_t *before,
			const json_t *now, struct tree_list *trees);

/* Stores a document with the keys of `others` and the trees. Returns its hash.
 */
json_t *tree_layers_put(struct blobs *blobs, const json_t *others,
			struct tree_list *trees);

#endif

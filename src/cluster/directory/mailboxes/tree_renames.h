/*
 * Counts the renames that take mailboxes to another tree: those of users, of
 * shared roots, and between trees. A backup lists the trees page by page in the
 * order of their names, so such a rename can hide mailboxes from it.
 */
#ifndef CLUSTER_DIRECTORY_TREE_RENAMES_H
#define CLUSTER_DIRECTORY_TREE_RENAMES_H

#include "cluster/directory/directory.h"

struct directory_apply;

/* Since feature level 12. */
uint64_t directory_tree_renames(struct store_txn *txn);

/* For apply: counts one. */
void directory_tree_renamed(struct directory_apply *a);

#endif

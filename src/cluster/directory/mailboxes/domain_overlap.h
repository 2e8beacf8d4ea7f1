/*
 * The names of the domain acme.com begin like the subfolders of `acme`, so
 * readers of a subtree must skip them.
 */
#ifndef CLUSTER_DIRECTORY_DOMAIN_OVERLAP_H
#define CLUSTER_DIRECTORY_DOMAIN_OVERLAP_H

#include "cluster/directory/directory.h"

/*
 * directory_mailbox_next for the prefix "NAME.", without other domains. Not for
 * apply, which has directory_is_below.
 */
bool directory_subtree_next(struct directory_walk *walk,
			    struct directory_mailbox *mailbox_r);

#endif

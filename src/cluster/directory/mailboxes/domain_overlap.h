/*
 * The names of the domain acme.com begin like the subfolders of `acme`. Below
 * feature level 14, apply takes them for subfolders, as earlier releases do.
 * Readers therefore skip them, and nodes propose nothing that would move them.
 */
#ifndef CLUSTER_DIRECTORY_DOMAIN_OVERLAP_H
#define CLUSTER_DIRECTORY_DOMAIN_OVERLAP_H

#include "cluster/directory/directory.h"

/*
 * directory_mailbox_next for the prefix "NAME.", without other domains at any
 * feature level. Not for apply.
 */
bool directory_subtree_next(struct directory_walk *walk,
			    struct directory_mailbox *mailbox_r);

/* Whether the encoded command must be refused. If so, adds the reason. */
bool domain_overlap_refuses(struct store_txn *txn, uint16_t kind,
			    struct slice body, struct buf *why);

#endif

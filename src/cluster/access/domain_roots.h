/*
 * The quota roots of a domain: its users and its shared trees.
 */
#ifndef CLUSTER_DOMAIN_ROOTS_H
#define CLUSTER_DOMAIN_ROOTS_H

#include "cluster/directory/directory.h"

struct domain_root {
	uint64_t id;
	uint32_t group;
};

/*
 * Fills the empty `roots` with a struct domain_root for each, sorted by group.
 * `is_default`: names without a domain belong to it. For a worker.
 */
void domain_roots_list(struct store_txn *txn, struct slice domain,
		       bool is_default, struct buf *roots);

/* Adds to that list the roots that have only deleted mailboxes. */
void domain_roots_add_deleted(struct store_txn *txn, struct slice domain,
			      bool is_default, struct buf *roots);

#endif

/*
 * Bounds on what a domain's token or administrator adds to the directory. The
 * proposer checks them, so requests that run at once may all pass. The checks
 * walk the domain: call them on a worker.
 */
#ifndef CLUSTER_DOMAIN_BOUNDS_H
#define CLUSTER_DOMAIN_BOUNDS_H

#include "cluster/directory/directory.h"

/* For each user that the domain may have. */
#define DOMAIN_MEMBERS_PER_USER 10 /* of aliases and groups */
#define DOMAIN_NAMES_PER_USER 100  /* domain_remains.names */

struct domain_request {
	struct slice domain;
	uint64_t users_max;
	bool adds_tree;       /* a user or a top-level shared folder */
	size_t members;       /* that it adds to an alias or a group */
	struct slice renamed; /* a user, in the stored spelling; may be empty */
};

/* False: the reason is appended to `why`. */
bool domain_bounds_allow(struct store_txn *txn,
			 const struct domain_request *request, struct buf *why);

#endif

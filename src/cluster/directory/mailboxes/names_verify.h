/*
 * Reports stored names that work but could not be made today: users that differ
 * only in what user_lookup.h folds, a domain in both of its forms, reserved
 * user names, and names that break name_rules.h. Earlier releases allowed them,
 * so they are no damage.
 */
#ifndef CLUSTER_NAMES_VERIFY_H
#define CLUSTER_NAMES_VERIFY_H

#include "cluster/directory/directory.h"

/* Returns the number of findings. Time grows with the directory. */
uint64_t names_verify(struct store_txn *txn, struct slice default_domain,
		      directory_finding *finding, void *arg);

#endif

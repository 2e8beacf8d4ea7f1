/*
 * USAGE: a command that changes nothing and returns the usage of quota roots.
 * It lets a node without a replica of the group read them.
 */
#ifndef CLUSTER_MAILGROUP_USAGE_H
#define CLUSTER_MAILGROUP_USAGE_H

#include "cluster/mailgroup/mailgroup_command.h"

/* Roots of one command. Their usage fits in COMMAND_RESULT_MAX. */
#define MAILGROUP_USAGE_ROOTS_MAX 500

struct mailgroup_read_usage {
	const uint64_t *roots;
	size_t count;
};

/* Decodes the result into `count` elements, in the order of the roots. */
must_use enum err mailgroup_read_usage_result(struct slice payload,
					      struct mailgroup_usage *usages_r,
					      size_t count);

/* ERR_OVERQUOTA if `usage` is above a limit of the target. */
must_use enum err mailgroup_usage_check(const struct mailgroup_target *target,
					struct mailgroup_usage usage);

/* The sum over all roots of the group. Returns their number. */
uint64_t mailgroup_usage_total(struct store_txn *txn,
			       struct mailgroup_usage *total_r);

#endif

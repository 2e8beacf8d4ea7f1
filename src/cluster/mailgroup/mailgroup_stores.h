/*
 * STORES: several STOREs under one operation id, so that no lost frame and no
 * change of leader can reorder them.
 */
#ifndef CLUSTER_MAILGROUP_STORES_H
#define CLUSTER_MAILGROUP_STORES_H

#include "cluster/mailgroup/mailgroup_command.h"

#define MAILGROUP_STORES_MAX 128

/*
 * They are applied in order, each with its own MODSEQ, until one is refused.
 * If that is the first, its refusal is the command's. Together they name at
 * most MAILGROUP_ROWS_MAX messages.
 */
struct mailgroup_stores {
	struct slice bodies[MAILGROUP_STORES_MAX]; /* each that of a STORE */
	size_t count;
};

/* Of those that were applied. The others have changed nothing. */
struct mailgroup_stores_result {
	struct slice payloads[MAILGROUP_STORES_MAX]; /* each that of a STORE */
	size_t count;
};

/* Slices that are decoded borrow from the input. */
COMMAND_RESULT(mailgroup_stores);

#endif

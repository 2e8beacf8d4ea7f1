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
MAILGROUP_CODEC(stores);
MAILGROUP_RESULT(stores);
void mailgroup_stores_result_encode(
	const struct mailgroup_stores_result *result, struct buf *payload);

/* For the table in mailgroup_command.c. */
must_use enum err mailgroup_stores_check(struct slice body, struct arena *arena,
					 struct command_holders *none);

#endif

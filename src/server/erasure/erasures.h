/*
 * The job that finishes the erasures of users (docs/design/buckets/erasure.md).
 * It runs on the directory's leader.
 */
#ifndef SERVER_ERASURE_ERASURES_H
#define SERVER_ERASURE_ERASURES_H

#include "cluster/directory/undo/erasure.h"
#include "node/flow/job.h"

extern const struct job_type erasures_job;

/* Is it the intent of a mailbox that was deleted from this user's tree? */
bool erasure_owns(struct store_txn *txn, const struct erasure *erasure,
		  const struct directory_intent *intent);

/* Appends these, also as in other names of their domains. Lists of people.h. */
void erasure_list_names(struct store_txn *txn, struct slice addresses,
			struct buf *names);

/* For wipe_set_forget: erases these users from the node's history. */
must_use struct flow_next erasure_forget_await(struct flow *flow,
					       unsigned next);

/* A trouble_check_fn: erasures that are long overdue. */
void erasures_describe_stuck(const struct node *node, struct buf *out);

#endif

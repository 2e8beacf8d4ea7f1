/*
 * The row between the steps of a USER_REMOVE (docs/design/bounds.md).
 */
#ifndef CLUSTER_DIRECTORY_REMOVAL_PROGRESS_H
#define CLUSTER_DIRECTORY_REMOVAL_PROGRESS_H

#include "cluster/directory/directory.h"

struct directory_apply;

/*
 * Undelete takes the intents that follow a parent's and have its log index, but
 * parents go last. So the first step reserves an id for each mailbox.
 */
struct removal_progress {
	uint64_t user;
	uint64_t index; /* of the first step; 0: there was none */
	uint64_t first_intent;
	uint32_t reserved; /* unused ids from first_intent on */
	uint32_t deleted;  /* mailboxes */
	uint32_t annotation_steps;
	uint64_t keep_ms;
	uint64_t last_step_ms; /* the proposer's clock */
};

/* The removal with the lowest user id above `after`. */
bool removal_progress_next(struct store_txn *txn, uint64_t after,
			   struct removal_progress *progress_r);

/* Only `user` is set if no removal is under way. */
struct removal_progress removal_progress_get(struct store_txn *txn,
					     uint64_t user);

void removal_progress_put(struct directory_apply *a,
			  struct removal_progress progress);
void removal_progress_del(struct directory_apply *a, uint64_t user);

#endif

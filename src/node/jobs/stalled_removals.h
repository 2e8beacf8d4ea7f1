/*
 * Finishes removals of users whose proposer has failed between two steps
 * (docs/design/bounds.md). It runs on the main loop.
 */
#ifndef NODE_JOBS_STALLED_REMOVALS_H
#define NODE_JOBS_STALLED_REMOVALS_H

#include "node/core/node.h"

struct stalled_removals {
	struct node *node;
	struct proposal proposal;
	uint64_t after; /* the user who had the last turn */
	bool busy;
	bool stopped; /* set by the owner */
};

void stalled_removals_init(struct stalled_removals *removals,
			   struct node *node);
void stalled_removals_fini(struct stalled_removals *removals);

/* Takes over one removal. True: some are unfinished, so call it again later. */
bool stalled_removals_check(struct stalled_removals *removals,
			    struct store_txn *directory);

/* Does a proposer whose last step was at this time count as failed? */
bool proposer_has_stalled(const struct node *node, uint64_t last_step_ms);

#endif

/*
 * Runs one sweep at a time, and remembers what the next one has to examine. See
 * docs/design/sweep.md. All calls are made on the main loop.
 */
#ifndef NODE_JOBS_SWEEPER_H
#define NODE_JOBS_SWEEPER_H

#include "node/flow/flow.h"
#include "node/jobs/upkeep/upkeep.h"

struct sweeper;

struct sweeper *sweeper_new(struct node *node);
void sweeper_free(struct sweeper **sweeperp);

/* Makes the next sweep a full one. */
void sweeper_want_full(struct sweeper *sweeper);

/* As upkeep_trust_bucket. True: a sweep has kept copies that may now go. */
bool sweeper_trust_bucket(struct sweeper *sweeper, uint64_t ms);

/* The last sweep has ended holds, and the next one examines their bodies. */
bool sweeper_left_uploads(const struct sweeper *sweeper);

/* A partial sweep should run now, before a queue overflows. */
bool sweeper_has_backlog(struct sweeper *sweeper);

/* All groups must have caught up. Returns whether it is a full sweep. */
bool sweeper_begin(struct sweeper *sweeper);

/* Its steps, in the flow of a job. */
must_use struct flow_next sweeper_run(struct flow *flow,
				      struct sweeper *sweeper, unsigned next);

/*
 * Adds to `result`, given the result of the steps. Its `err` is ERR_STALE if a
 * group was added, removed or replaced meanwhile: some garbage may be left.
 */
void sweeper_end(struct sweeper *sweeper, enum err err,
		 struct upkeep_result *result);

#endif

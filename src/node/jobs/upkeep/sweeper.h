/*
 * Runs one sweep at a time, and remembers what the next one has to examine. See
 * docs/design/sweep.md. All calls are made on the main loop.
 */
#ifndef NODE_JOBS_SWEEPER_H
#define NODE_JOBS_SWEEPER_H

#include <stdbool.h>

#include "node/jobs/upkeep/upkeep.h"

struct node;
struct sweeper;

/* `done` runs after each sweep. */
struct sweeper *sweeper_new(struct node *node, upkeep_done *done, void *arg);
void sweeper_stop(struct sweeper *sweeper);
void sweeper_free(struct sweeper **sweeperp);

/* Makes the next sweep a full one. */
void sweeper_want_full(struct sweeper *sweeper);

/* As upkeep_trust_bucket. True: a sweep has kept copies that may now go. */
bool sweeper_trust_bucket(struct sweeper *sweeper, uint64_t ms);

/* The last sweep has ended holds, and the next one examines their bodies. */
bool sweeper_left_uploads(const struct sweeper *sweeper);

/* A partial sweep should run now, before a queue overflows. */
bool sweeper_has_backlog(struct sweeper *sweeper);

/*
 * All groups must have caught up. The result is ERR_STALE if a group was added,
 * removed or replaced meanwhile: some garbage may be left then.
 */
void sweeper_start(struct sweeper *sweeper);

/* Another sweep is wanted: this one leaves the gathering to it. */
void sweeper_hurry(struct sweeper *sweeper);

#endif

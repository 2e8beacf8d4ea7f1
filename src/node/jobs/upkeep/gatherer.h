/*
 * The last part of a sweep: puts the small bodies of each mailbox side by side.
 * It remembers which mail it has seen, and what is left to copy. See
 * docs/design/cold.md. All calls are made on the main loop.
 */
#ifndef NODE_JOBS_GATHERER_H
#define NODE_JOBS_GATHERER_H

#include "node/flow/flow.h"

struct gatherer;

struct gatherer *gatherer_new(void);
void gatherer_free(struct gatherer **gathererp);

/* A sweep begins. After a full one, all mail is gathered, not only the recent.
 */
void gatherer_prepare(struct gatherer *gatherer, bool is_full);

/* The steps of one gathering. It never fails. */
must_use struct flow_next
gatherer_run(struct flow *flow, struct gatherer *gatherer, unsigned next);

/* Ends this sweep's gathering after its step, and forgets what is left. */
void gatherer_stop(struct gatherer *gatherer);

#endif

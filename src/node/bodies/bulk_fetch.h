/*
 * Fetches many missing bodies in the order in which they lie on the source's
 * disk (docs/design/bodies.md, "Bulk fetch").
 *
 * It never concludes that a body is lost. What it cannot get stays in the
 * tables of missing bodies, and repair fetches that one by one.
 */
#ifndef NODE_BULK_FETCH_H
#define NODE_BULK_FETCH_H

#include "node/bodies/repair.h"

struct bulk_fetch;

struct bulk_progress {
	uint64_t located; /* bodies that a source has */
	uint64_t fetched;
};

/* On config->home. The bulk fetch is freed when it returns. */
typedef void bulk_fetch_done(void *arg);

/* For the missing bodies from `place` on. `config` is borrowed. */
struct bulk_fetch *bulk_fetch_start(const struct repair_config *config,
				    const struct repair_place *place,
				    bulk_fetch_done *done, void *arg);

/* On config->home, also inside `done`. */
struct bulk_progress bulk_fetch_progress(const struct bulk_fetch *bulk);

/* Sends no more requests; `done` follows. */
void bulk_fetch_stop(struct bulk_fetch *bulk);

#endif

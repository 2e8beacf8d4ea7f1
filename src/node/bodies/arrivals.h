/*
 * Bodies that a bulk fetch has stored or verified, on their way out of the
 * tables of missing bodies.
 *
 * Those tables are ordered by hash, so removing rows in disk order would
 * rewrite two pages for each. Arrivals are collected and reported in hash
 * order. A late report only holds the frontier back. On a worker; one thread at
 * a time.
 */
#ifndef NODE_ARRIVALS_H
#define NODE_ARRIVALS_H

#include "node/bodies/repair.h"

struct arrival {
	struct sha256 hash;
	uint32_t group;
};

/* Zero it and set `config`. */
struct arrivals {
	const struct repair_config *config;
	struct buf list; /* struct arrival */
	bool sorted;
	struct arrival last; /* the next report waits for this one */
	unsigned waits_left; /* for its row to go */
};

/* Bodies that were not reported keep their rows. */
void arrivals_fini(struct arrivals *arrivals);

/* It is reported only if the store has it by then. */
void arrivals_add(struct arrivals *arrivals, uint32_t group,
		  const struct sha256 *hash);

/* How many wait to be reported. */
size_t arrivals_count(const struct arrivals *arrivals);

/* Reports some, unless the applier is still busy with the previous ones. */
void arrivals_report(struct arrivals *arrivals);

/* The applier has removed the rows of all of them, or takes too long. */
bool arrivals_are_applied(const struct arrivals *arrivals);

#endif

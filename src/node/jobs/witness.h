/*
 * A node with the role witness (docs/design/witness.md): it follows how far the
 * other voters store the bodies of each group, and tells the sweep which groups
 * need none of its own. On other nodes the job sleeps.
 *
 * All calls are made on the main loop.
 */
#ifndef NODE_JOBS_WITNESS_H
#define NODE_JOBS_WITNESS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct node;
struct witness;

/* The handler of TOLD_FRONTIERS (node/control/peer_frontiers.h). */
void witness_take_frontiers(struct node *node, uint32_t from,
			    struct slice payload);

/* Takes TOLD_LAST_COPY_READ (node/control/last_copy.h). */
void witness_on_bodies_read(struct node *node, uint32_t from,
			    struct slice payload);

/* All other voters, a majority, have the bodies up to this index. Or 0. */
uint64_t witness_frontier(const struct witness *witness, uint32_t group);

/* ---- releasing bodies, in the order of a sweep's calls ---- */

/* A sweep could release bodies that the last one could not. */
bool witness_wants_sweep(const struct witness *witness);

/* Chooses the groups whose references the sweep skips. False: there are none.
 */
bool witness_release_begin(struct witness *witness);

/* Is it one of them? */
bool witness_releases(const struct witness *witness, uint32_t group);

enum witness_verdict {
	WITNESS_WAIT,      /* ask again */
	WITNESS_CONFIRMED, /* the other voters have each unmarked body */
	WITNESS_FAILED,    /* the sweep must drop nothing */
};

/* Only once apply marks new references. */
enum witness_verdict witness_release_confirm(struct witness *witness);

void witness_release_end(struct witness *witness, bool complete);

/* ---- for status ---- */

struct witness_status {
	unsigned waiting_groups; /* that have been unable to release for a while
				  */
	uint64_t stored_bytes;
	uint64_t lasts_ms; /* until the disk is full; UINT64_MAX: no estimate */
};

/* `free_bytes` is that of the bodies' volume; UINT64_MAX: unknown. */
struct witness_status witness_get_status(const struct witness *witness,
					 uint64_t free_bytes);

#endif

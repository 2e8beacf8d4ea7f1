/*
 * Parent links that never form a loop (RFC 5256, REFERENCES, step 1).
 *
 * Walking up to look for a loop would take quadratic time on long chains, which
 * any sender can make. Each operation here takes amortised logarithmic time.
 */
#ifndef IMAP_SORT_FOREST_H
#define IMAP_SORT_FOREST_H

#include <stdint.h>

/* Nodes are indexes into a zeroed array of these; 0 is no node. */
struct forest_node {
	uint32_t parent;

	/* forest.c */
	uint32_t up;
	uint32_t side[2];
};

/* Does nothing if `child` has a parent, or if the link would make a loop. */
void forest_link(struct forest_node *nodes, uint32_t parent, uint32_t child);

/* Removes the link to its parent, if it has one. */
void forest_cut(struct forest_node *nodes, uint32_t child);

#endif

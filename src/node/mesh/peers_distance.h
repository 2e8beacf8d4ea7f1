/*
 * How far away the other nodes are, by the round-trip times of the bulk links.
 * The results affect only speed. All functions may be called from any thread.
 */
#ifndef NODE_MESH_PEERS_DISTANCE_H
#define NODE_MESH_PEERS_DISTANCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct peers;

/* Starts measuring, and lets windows grow by `bytes` in all. May be repeated.
 */
void peers_set_window_budget(struct peers *peers, size_t bytes);

/* The bytes in flight that fill the link to `node`; at least PEER_WINDOW. */
uint32_t peers_window(struct peers *peers, uint32_t node);

/* Is node `a` clearly farther away than `b`? False if that is unknown. */
bool peers_is_farther(struct peers *peers, uint32_t a, uint32_t b);

/* Puts nearer nodes first. Those at a similar distance keep their order. */
void peers_sort_by_distance(struct peers *peers, uint32_t *nodes,
			    unsigned count);

#endif

/*
 * Fetches in the form of body_transit.h (PEER_STREAM_FETCH_STORED). A courier
 * always answers them, and asks for them only if all nodes do.
 */
#ifndef NODE_COURIER_TRANSIT_H
#define NODE_COURIER_TRANSIT_H

#include <stdbool.h>

struct courier;

/* Gets courier_config.arg, on the courier's loop. */
typedef bool courier_has_transit(void *arg);

/* Right after courier_new. Without it, bodies are fetched uncompressed. */
void courier_use_transit(struct courier *courier, courier_has_transit *has);

#endif

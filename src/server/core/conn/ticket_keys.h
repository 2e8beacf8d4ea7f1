/*
 * Lets a client resume its TLS session on any node.
 *
 * Each node encrypts tickets with keys of its own and sends those keys to the
 * other members, over the links between nodes. They are never stored or logged.
 * All calls are made on the main loop.
 */
#ifndef SERVER_TICKET_KEYS_H
#define SERVER_TICKET_KEYS_H

#include <stdint.h>

#include "base/slice.h"

struct node;

/* The keys of node `from` have arrived. */
void ticket_keys_take(struct node *node, uint32_t from, struct slice payload);

#endif

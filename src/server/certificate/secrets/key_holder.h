/*
 * Creates, fetches and deletes this node's copy of the secrets key
 * (docs/design/keys/secrets.md). All calls are made on the main loop.
 */
#ifndef SERVER_CERTIFICATE_KEY_HOLDER_H
#define SERVER_CERTIFICATE_KEY_HOLDER_H

#include "node/core/node.h"

/* Another node has sent the key, sealed for this one (transfer.h). */
void key_holder_take_offer(const struct node *node, struct slice sealed);

/* True while this node lacks the key, and can expect it within seconds. */
bool key_holder_awaits(const struct node *node);

/* Appends a sentence if this node has lacked it for too long. */
void key_holder_describe_lack(const struct node *node, struct buf *out);

#endif

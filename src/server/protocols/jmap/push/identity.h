/*
 * The key with which the cluster signs its push messages (RFC 9749).
 */
#ifndef SERVER_JMAP_PUSH_IDENTITY_H
#define SERVER_JMAP_PUSH_IDENTITY_H

#include "base/arena.h"
#include "node/flow/flow.h"

/* Appends it, unless there is none or it is lost. ERR_UNAVAILABLE. */
must_use enum err push_identity(const struct node *node, struct store_txn *txn,
				struct buf *out);

/* Whether clients of this node should get the key. */
bool push_wants_identity(const struct node *node);

/* The public key, as a session shows it; or an empty slice. */
struct slice push_public_key(const struct node *node, struct store_txn *txn,
			     struct arena *arena);

/* Stores a new one, unless the directory has one by then. */
must_use struct flow_next push_propose_identity(struct flow *flow,
						unsigned next);

/* Appends Authorization for `host` of jmap.push_hosts, and a NUL. */
must_use enum err push_authorize(struct node *node, struct slice identity,
				 const char *host, struct buf *out);

#endif

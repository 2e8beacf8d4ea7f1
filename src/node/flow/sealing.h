/*
 * Sealing a secret for the directory, and opening it
 * (docs/design/keys/secrets.md). Any thread.
 */
#ifndef NODE_FLOW_SEALING_H
#define NODE_FLOW_SEALING_H

#include "base/cipher/sealer.h"
#include "node/flow/flow.h"

/* The longest wait for a key that is being created or fetched. */
#define SEALING_WAIT_MS 15000

/* Why a secret cannot be sealed, for an error message. */
#define SEALING_UNAVAILABLE                                              \
	"the key for secrets is not on this node, or on too few nodes; " \
	"start those that are down, and see `murderctl status`"

/*
 * Call it before sealing_seal. It has the key created if the cluster has none,
 * and waits until enough nodes have it. ERR_UNAVAILABLE. ERR_DENIED: this node
 * is a witness.
 */
extern const struct flow_table sealing_wait;

/*
 * Appends what the directory stores for `plain`: below FEATURE_SEALED_SECRETS
 * the same bytes. ERR_UNAVAILABLE.
 */
must_use enum err sealing_seal(const struct node *node, struct store_txn *txn,
			       struct slice plain, struct buf *out);

/* Appends what it stores for a secret that is not known, and matches nothing.
 */
void sealing_add_lost(const struct node *node, struct buf *out);

/*
 * Appends the secret; the caller owes secret_fini. ERR_UNAVAILABLE: this node
 * lacks the key for now. ERR_GONE: no member has it.
 */
must_use enum err sealing_open(const struct sealer *sealer,
			       struct store_txn *txn, struct slice stored,
			       struct buf *out);

#endif

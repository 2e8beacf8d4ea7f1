/*
 * Brings a key from a node that has it to one that lacks it: that of the
 * cluster's certificate, or the one for secrets. exchange.c has the messages.
 */
#ifndef SERVER_CERTIFICATE_TRANSFER_H
#define SERVER_CERTIFICATE_TRANSFER_H

#include "node/core/node.h"

/* One try. Zeroed before, but for `sealed`. */
struct transfer {
	struct buf sealed;     /* another node's offer, or empty */
	struct buf offered;    /* its content; empty if it does not open */
	struct buf public_key; /* this node's; empty: it will not ask */
};

/*
 * Fills `offered` and `public_key`. It blocks. An offer may be for an earlier
 * key, so the caller compares its digest.
 */
must_use enum err transfer_open(const struct node *node,
				struct transfer *transfer, struct buf *why);

/* Asks all nodes for what has this digest, unless this try had an offer. */
void transfer_request(struct node *node, const struct transfer *transfer,
		      const struct sha256 *digest);

void transfer_fini(struct transfer *transfer);

#endif

/*
 * Creates, fetches and deletes this node's copy of the secrets key
 * (docs/design/keys/secrets.md). It is a part of the certificate's holder, and
 * all calls are made on the main loop.
 */
#ifndef SERVER_CERTIFICATE_KEY_HOLDER_H
#define SERVER_CERTIFICATE_KEY_HOLDER_H

#include "cluster/directory/secrets/secrets.h"
#include "node/flow/flow.h"
#include "server/certificate/transfer.h"

/* What the directory says to this node. */
struct key_duty {
	struct secrets_key key; /* without `nodes` */
	bool is_listed;         /* as a holder */
	bool is_witness;
};

struct key_holder {
	struct flow flow;
	bool may_have_file;
	uint64_t lacks_since_ms; /* monotonic; 0: it does not */
	struct buf failure;      /* of the last round; or empty */
	struct buf sealed;       /* an offer for the next round */

	/* Of a round. A worker uses them during its steps. */
	struct key_duty duty;
	struct transfer transfer;
	struct buf why;
};

/* Of a zeroed one. Loads the stored key, so it blocks. */
void key_holder_init(struct key_holder *holder, struct node *node);
void key_holder_fini(struct key_holder *holder);

/* Starts a round if one is needed. True: a request may wait, so repeat soon. */
bool key_holder_look(struct key_holder *holder);

/* True while this node lacks the key, and can expect it within seconds. */
bool key_holder_awaits(const struct key_holder *holder);

/* Appends a sentence if this node has lacked it for too long. */
void key_holder_describe_lack(const struct key_holder *holder, struct buf *out);

#endif

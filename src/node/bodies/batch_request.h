/*
 * Sends a BATCH request (batch_wire.h) to one node, and receives the reply at
 * the catch-up rate.
 */
#ifndef NODE_BATCH_REQUEST_H
#define NODE_BATCH_REQUEST_H

#include "node/bodies/batch_wire.h"
#include "node/bodies/courier.h"

struct batch_request;

typedef void batch_request_done(struct batch_request *request);

struct batch_request {
	/* set by the caller, which also frees both buffers */
	struct executor *home;
	uint32_t node;
	enum batch_operation operation;
	struct buf hashes;

	/* valid in `done` */
	enum err err;
	struct buf reply;

	/* private */
	struct courier *courier;
	batch_request_done *done;
	struct peer_stream *stream;
	struct bucket_taker taker;
	uint64_t moved_at_ms;
	struct list link;
	struct task task;
};

/* Any thread. `done` runs on `home`, once, from a later turn. */
void batch_request_send(struct courier *courier, struct batch_request *request,
			batch_request_done *done);

#endif

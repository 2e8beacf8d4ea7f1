/*
 * LMTP forwarding: recipients who live on foreign backends.
 *
 * A transaction has one connection to each backend that it has recipients on.
 * RCPT is passed on at once. The message streams to all backends, and to the
 * local upload if there are local recipients, at the pace of the slowest.
 *
 * These functions are the port of the session. Without a foreign recipient they
 * only call those of op_deliver.h.
 */
#ifndef SERVER_LMTP_FORWARD_H
#define SERVER_LMTP_FORWARD_H

#include "server/protocols/lmtp/forward_route.h"
#include "server/protocols/lmtp/lmtp_link.h"

#define FORWARD_BACKENDS_MAX 16 /* of one transaction */

/*
 * How long a transaction may go on when a migration waits for one of its
 * recipients, or the node stops.
 */
#define FORWARD_GRACE_MS 2000

/*
 * Takes over a RECIPIENT request and answers it later. `route` has a backend
 * and comes from `txn`, begun in this turn. If the request has members, those
 * of a catch-all alias, they are the answer if the backend does not know the
 * user. So is its `deferral`, if that alias cannot be used now.
 */
void forward_recipient(struct lmtp_link *link, struct lmtp_ask_recipient *ask,
		       struct store_txn *txn,
		       const struct forward_route *route);

/* The port's functions (lmtp/session.h). */
void forward_ask(struct lmtp_port *port, struct lmtp_ask *ask);
must_use enum err forward_upload_begin(struct lmtp_port *port,
				       struct lmtp_upload **upload_r);
bool forward_upload_add(struct lmtp_port *port, struct lmtp_upload *upload,
			struct slice bytes, bool trace);
void forward_upload_abort(struct lmtp_port *port, struct lmtp_upload *upload);
void forward_reset(struct lmtp_port *port);
void forward_interrupt(struct lmtp_port *port);

/* True if `ask` was a request of the forwarder to op_deliver.h. */
bool forward_take_answer(struct lmtp_link *link, struct lmtp_ask *ask);

#endif

/*
 * The state of a transaction with foreign recipients, shared by forward.c (the
 * envelope and the connections) and forward_message.c (the message).
 *
 * Events only change this state and wake the forwarder. The session gets its
 * answers from a timer, because an answer may free everything.
 */
#ifndef SERVER_LMTP_FORWARD_IMPL_H
#define SERVER_LMTP_FORWARD_IMPL_H

#include "server/accounts/foreign/gate.h"
#include "server/protocols/lmtp/forward.h"
#include "server/protocols/lmtp/op_deliver.h"
#include "server/core/outbound/lmtp_dial.h"

struct forward_target;

enum hop_state {
	HOP_OPENING,
	HOP_MAIL,    /* awaits the reply */
	HOP_IDLE,    /* takes RCPT or DATA */
	HOP_RCPT,    /* awaits the reply */
	HOP_DATA,    /* awaits the 354 */
	HOP_MESSAGE, /* takes the message */
	HOP_ENDED,   /* has the whole message and may deliver it */
	HOP_CLOSED,  /* all of its recipients have their result */
};

/* The connection to one backend. */
struct hop {
	struct forward *forward;
	struct slice name;
	uint64_t receipts; /* the receipt_class of its recipients */
	struct lmtp_dial *dial;
	enum hop_state state;
	struct list targets; /* accepted, in order, without a result yet */
	struct buf early;    /* of the message, before the 354 */
	const char *failure; /* the reply for recipients that come later */
	struct timer grace;
};

struct forward_pass {
	struct gate_pass gate;
	struct forward_target *target;
};

/* A foreign recipient; in the session's arena. */
struct forward_target {
	struct deliver_target head; /* group 0 */
	struct forward *forward;
	struct hop *hop; /* NULL while it waits at the gate */
	struct list link;
	struct slice address;
	struct forward_route route; /* without `backend` */
	struct forward_pass passes[FORWARD_OWNERS_MAX];
	struct slice path;         /* the last one sent with RCPT */
	size_t catch_all_count;    /* the request's members, held back */
	size_t catch_all_contacts; /* likewise */
	bool is_unknown;           /* to the backend */

	bool answered;     /* to RCPT, and later to the message */
	const char *reply; /* NULL: accepted; after the message: unknown */
};

struct forward {
	struct lmtp_link *link;
	struct arena *arena; /* the session's */
	struct lmtp_envelope envelope;
	struct hop hops[FORWARD_BACKENDS_MAX];
	unsigned hop_count;
	bool has_targets; /* a foreign recipient was accepted */
	struct timer wake;
	struct lmtp_ask *ask;           /* the session's, to be answered */
	struct forward_target *current; /* of a RECIPIENT request */

	/* The part of the local recipients. */
	struct lmtp_upload *upload; /* NULL: none, or it has failed or ended */
	enum err local_err;
	bool local_full; /* upload_add has asked for a pause */
	bool local_busy; /* op_deliver.c has one of these requests */
	struct lmtp_ask_upload upload_ask;
	struct lmtp_ask_deliver deliver_ask;
	bool ended; /* the backends have got the end of the message */
};

/* ---- forward.c ---- */

/* Looks in the next turn whether the session's request can be answered. */
void forward_wake(struct forward *forward);

/* Gives the request back to the session. `forward` may be gone afterwards. */
void forward_answer(struct forward *forward);

/* Closes the connection. Its recipients get a 451 with `why`, or "unknown". */
void hop_fail(struct hop *hop, const char *why);

/* ---- forward_message.c ---- */

/* Goes on with an UPLOAD or DELIVER request. */
void forward_message_advance(struct forward *forward);

#endif

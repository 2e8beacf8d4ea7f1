/*
 * An LMTP connection to a foreign backend, or an SMTP one to the relay:
 * lmtp/client.h on a stream, with timeouts. Everything happens on one loop.
 */
#ifndef SERVER_LMTP_DIAL_H
#define SERVER_LMTP_DIAL_H

#include "cluster/directory/migration/backends.h"
#include "io/net/stream.h"
#include "lmtp/client.h"

#define LMTP_DIAL_COMMAND_MS 30000  /* for the setup, and for each command */
#define LMTP_DIAL_DELIVERY_MS 60000 /* for each reply after the message */
#define LMTP_DIAL_STALL_MS 60000    /* the server reads nothing */

/* The same for a patient client (RFC 5321 section 4.5.3.2). */
#define SMTP_COMMAND_MS 300000 /* also for each reply of the setup */
#define SMTP_DELIVERY_MS 600000
#define SMTP_STALL_MS 180000

struct lmtp_dial;
struct sealer;

enum lmtp_dial_event {
	LMTP_DIAL_READY,  /* send MAIL */
	LMTP_DIAL_REPLY,  /* `text` is the reply: "250 2.1.5 OK" */
	LMTP_DIAL_ROOM,   /* lmtp_dial_is_full may have changed */
	LMTP_DIAL_FAILED, /* `text` says why; only lmtp_dial_close is left */
};

/* Never called inside a call of the owner. `text` is borrowed. */
typedef void lmtp_dial_notify(void *owner, enum lmtp_dial_event event,
			      const char *text);

struct lmtp_dial_options {
	const struct directory_backend *backend; /* with an LMTP address */
	const struct sealer *sealer;             /* opens its password */
	bool smtp;    /* that address is of the SMTP relay */
	bool patient; /* no client waits: use the timeouts of SMTP */
	const char *hostname;
	const struct io_addr *client; /* may be NULL */
	unsigned ttl;
	const char *cluster;
	struct slice author; /* as in lmtp/client.h */
	lmtp_dial_notify *notify;
	void *owner;
};

/* Copies the options and the backend. */
struct lmtp_dial *lmtp_dial_open(struct io_loop *loop,
				 const struct lmtp_dial_options *options);

/* At any time; no event follows. *dialp becomes NULL, or may be. */
void lmtp_dial_close(struct lmtp_dial **dialp);

/* From LMTP_DIAL_READY on. */
struct lmtp_offers lmtp_dial_offers(const struct lmtp_dial *dial);

/* As in lmtp/client.h. Once the connection is failing they do nothing. */
void lmtp_dial_mail(struct lmtp_dial *dial,
		    const struct lmtp_envelope *envelope);
void lmtp_dial_rcpt(struct lmtp_dial *dial, struct slice path);
void lmtp_dial_data(struct lmtp_dial *dial);
void lmtp_dial_add(struct lmtp_dial *dial, struct slice bytes);

/* False: the connection is failing, and the message was not ended. */
bool lmtp_dial_end(struct lmtp_dial *dial);

/* Add no more until LMTP_DIAL_ROOM or LMTP_DIAL_FAILED. */
bool lmtp_dial_is_full(const struct lmtp_dial *dial);

#endif

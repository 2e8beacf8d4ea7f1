/*
 * The client side of LMTP (RFC 2033), for one message to a foreign backend.
 * Pure; server/core/outbound/lmtp_dial.h drives it.
 *
 *   greeting -> LHLO -> [STARTTLS] -> [XCLIENT] -> [AUTH PLAIN] -> ready
 *   MAIL -> RCPT ... -> DATA -> the message -> one reply for each recipient
 *
 * One command is under way at a time. With `smtp` it speaks SMTP (RFC 5321) to
 * a relay instead: EHLO or HELO, also AUTH LOGIN, and one reply after the
 * message.
 */
#ifndef LMTP_CLIENT_H
#define LMTP_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"
#include "lmtp/envelope.h"

#define LMTP_CLIENT_LINE_MAX 4096 /* bytes of one line of a reply */
#define LMTP_CLIENT_LINES_MAX 100 /* lines of one reply */
#define LMTP_CLIENT_TEXT_MAX 300  /* bytes of a reply that are kept */

struct lmtp_client_config {
	const char *hostname; /* for LHLO */
	bool starttls;        /* required before anything else */
	bool smtp;            /* AUTH is then required if there is a user */
	/* For AUTH PLAIN, if the server offers it; empty: never. */
	struct slice user;
	struct slice password;
	/* For XCLIENT, as far as the server offers it; each is optional. */
	const char *address; /* "192.0.2.1" or "2001:db8::1" */
	uint16_t port;
	unsigned ttl;
	const char *cluster;
	struct slice author; /* as LOGIN, which then takes the place of AUTH */
};

enum lmtp_client_event {
	LMTP_CLIENT_MORE,     /* all input was taken */
	LMTP_CLIENT_STARTTLS, /* start TLS, then call lmtp_client_tls_up */
	LMTP_CLIENT_READY,    /* send MAIL */
	LMTP_CLIENT_REPLY,    /* to a command of the owner; never a 421 */
	LMTP_CLIENT_FAILED,   /* close the connection */
};

struct lmtp_client {
	struct buf out; /* for the server; the driver sends and drops it */
	/*
	 * The last line of the last reply: "550 5.1.1 no such user". Printable
	 * ASCII with an enhanced status code, so that it can be passed on.
	 */
	unsigned code;
	struct buf reply;
	struct buf why; /* after LMTP_CLIENT_FAILED */

	/* private */
	unsigned step;
	unsigned lines;      /* of the reply so far */
	unsigned extensions; /* of the last LHLO */
	size_t accepted;     /* recipients without a final reply */
	uint64_t size_max;
	bool needs_tls;
	bool smtp;
	bool sent_xclient;
	bool has_author;
	bool at_line_start;
	bool held_cr; /* ended the last piece, and is not sent yet */
	struct buf line;
	struct buf hostname;
	struct buf plain;       /* the SASL response in base64 */
	struct buf login;       /* those of LOGIN, a line each */
	struct slice responses; /* the lines that are not sent yet */
	struct buf xclient;     /* all attributes, separated by spaces */
	struct buf offered;     /* the names of those that the server takes */
};

/* Copies `config`, and waits for the greeting. */
void lmtp_client_init(struct lmtp_client *client,
		      const struct lmtp_client_config *config);
void lmtp_client_fini(struct lmtp_client *client);

/* Takes input from the front of `*in`, up to the next event. */
enum lmtp_client_event lmtp_client_feed(struct lmtp_client *client,
					struct slice *in);
void lmtp_client_tls_up(struct lmtp_client *client);

/* Whether the server owes a reply. */
bool lmtp_client_is_waiting(const struct lmtp_client *client);

/* Does this `reply` to RCPT say that there is no such user? */
bool lmtp_reply_is_unknown_user(const char *reply);

/* What the server has said that it takes. */
struct lmtp_offers {
	bool eight_bit;
	bool smtputf8;
	uint64_t size_max; /* bytes; 0: it names no limit */
};

/* From LMTP_CLIENT_READY on. */
struct lmtp_offers lmtp_client_offers(const struct lmtp_client *client);

/* Commands; each only while the client is not waiting. Paths have no <>. */
void lmtp_client_mail(struct lmtp_client *client,
		      const struct lmtp_envelope *envelope);
void lmtp_client_rcpt(struct lmtp_client *client, struct slice path);
void lmtp_client_data(struct lmtp_client *client);

/* After a 354: a piece of the message, with CRLF line ends. */
void lmtp_client_add(struct lmtp_client *client, struct slice bytes);

/* Ends the message. A reply follows for each accepted recipient. */
void lmtp_client_end(struct lmtp_client *client);

/*
 * Sends QUIT if the connection is idle. False: just close it; a message that
 * was not ended is then not delivered.
 */
bool lmtp_client_quit(struct lmtp_client *client);

#endif

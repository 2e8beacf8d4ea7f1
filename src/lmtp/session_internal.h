/*
 * The state of an LMTP session, shared by session.c (commands and the envelope)
 * and session_message.c (the message and its delivery).
 */
#ifndef LMTP_SESSION_INTERNAL_H
#define LMTP_SESSION_INTERNAL_H

#include "lmtp/command.h"
#include "lmtp/data.h"
#include "lmtp/identity.h"
#include "lmtp/session.h"
#include "mail/strip.h"

enum lmtp_state {
	LMTP_STATE_COMMAND, /* expects a line */
	LMTP_STATE_ASKED,   /* waits for the port */
	LMTP_STATE_DATA,    /* expects octets after DATA */
	LMTP_STATE_CHUNK,   /* expects octets of a BDAT chunk */
	LMTP_STATE_TLS,     /* waits for the handshake */
	LMTP_STATE_CLOSED,
};

struct lmtp_recipient {
	struct slice address;
	struct slice original;
	void *target;
	bool shares_reply;    /* with the one before: members of an alias */
	const char *deferred; /* another member's 4xx; or NULL */
};

/* The RCPT command that is being answered. */
struct lmtp_rcpt {
	struct slice address;
	struct slice original;       /* ORCPT */
	size_t first;                /* its first place in `recipients` */
	const struct slice *members; /* NULL: it is no alias */
	size_t left;                 /* members still to ask for */
	const char *refusal;         /* the worst so far; or NULL */
};

/* What MAIL began; cleared by RSET, by the end of a message, by LHLO. */
struct lmtp_transaction {
	bool open; /* MAIL was accepted */
	struct slice mail_from;
	struct lmtp_envelope envelope;
	struct slice
		delivered_to; /* the first accepted recipient, as written */
	struct lmtp_recipient *recipients;
	size_t count;
	size_t room;  /* of `recipients` */
	size_t asked; /* recipients, also those that were refused */
	struct lmtp_rcpt rcpt;
	struct lmtp_upload *upload;
	bool begun;                  /* DATA or the first BDAT was seen */
	enum err refuse;             /* why the message will be refused */
	enum bounce bounce;          /* makes that permanent */
	struct mail_strip line_ends; /* counts the bytes of data so far */
	struct lmtp_identity identity;
};

struct lmtp_session {
	const struct lmtp_config *config;
	struct lmtp_port *port;
	char *peer;
	bool tls;
	bool can_starttls;
	bool greeted;      /* LHLO was accepted */
	bool mail_refused; /* the last transaction, before its data */
	enum lmtp_state state;
	enum lmtp_state after_upload; /* where to go on when there is room */
	unsigned bad;
	unsigned messages; /* begun on this connection */
	unsigned ttl;      /* proxies that mail may still pass (envelope.h) */
	uint64_t deadline_ms;
	uint64_t gather_until_ms; /* of the oldest reply in `out` */
	bool input_left;          /* by the last feed */
	struct buf line;
	bool line_too_long;
	struct buf helo;
	struct buf out;
	struct buf chunk;
	struct buf text; /* a piece of the message, with CRLF line ends */
	struct arena line_arena; /* of one line */
	struct arena arena;      /* of the transaction */
	struct lmtp_transaction mail;
	struct lmtp_data data;
	uint64_t chunk_left; /* BDAT: octets still to come */
	bool chunk_last;
	bool asking;
	bool shutdown;
	const char *end_why;        /* of lmtp_session_end; or NULL */
	struct auth_exchange *auth; /* NULL: no AUTH is under way */
	bool logged_in;
	unsigned failed_logins;
	union {
		struct lmtp_ask head;
		struct lmtp_ask_recipient recipient;
		struct lmtp_ask_upload upload;
		struct lmtp_ask_deliver deliver;
	} ask;
};

/* ---- session.c ---- */

/* Sends one line; `text` has no line end. */
void lmtp_reply(struct lmtp_session *session, const char *text);

/* Replies to a protocol error; LMTP_BAD_MAX of them end the session. */
void lmtp_bad(struct lmtp_session *session, const char *text);

/* A refusal that is no protocol error: logged, not counted. */
void lmtp_refuse(struct lmtp_session *session, const char *command,
		 struct slice sender, struct slice recipient, const char *text);

/* Replies 503; it counts as an error unless the last MAIL was refused. */
void lmtp_reply_mail_first(struct lmtp_session *session);

/* Forgets the envelope and aborts the upload, if there is one. */
void lmtp_transaction_reset(struct lmtp_session *session);

/* Passes `session->ask` to the port; input waits for the answer. */
void lmtp_ask_port(struct lmtp_session *session, enum lmtp_ask_kind kind);

/* ---- session_auth.c ---- */

bool lmtp_offers_auth(const struct lmtp_session *session);

/* The command, and a further line of its exchange in `session->line`. */
void lmtp_do_auth(struct lmtp_session *session,
		  const struct lmtp_command *command);
void lmtp_do_auth_line(struct lmtp_session *session);

/* ---- session_message.c ---- */

/* The commands that begin or continue a message. */
void lmtp_do_data(struct lmtp_session *session);
void lmtp_do_bdat(struct lmtp_session *session,
		  const struct lmtp_command *command);

/* Consume a prefix of `in`, after DATA and after BDAT. */
void lmtp_feed_data(struct lmtp_session *session, struct slice *in);
void lmtp_feed_chunk(struct lmtp_session *session, struct slice *in);

/* The port has answered `session->ask`. */
void lmtp_answer_upload(struct lmtp_session *session);
void lmtp_answer_deliver(struct lmtp_session *session);

/* ---- session_recipient.c ---- */

/* The command, and the port's answer to `session->ask`. */
void lmtp_do_rcpt(struct lmtp_session *session,
		  const struct lmtp_command *command);
void lmtp_answer_recipient(struct lmtp_session *session);

/* Of two refusals, a temporary one, else the first. NULL is none. */
const char *lmtp_worse_refusal(const char *first, const char *second);

/* ---- session_xclient.c ---- */

void lmtp_do_xclient(struct lmtp_session *session, struct slice attributes);

#endif

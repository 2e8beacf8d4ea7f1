/*
 * An LMTP session (RFC 2033): the pure core of one delivering client.
 *
 * PIPELINING, SIZE (RFC 1870), 8BITMIME (RFC 6152), SMTPUTF8 (RFC 6531),
 * ENHANCEDSTATUSCODES (RFC 2034), CHUNKING (RFC 3030, with BINARYMIME not
 * offered), STARTTLS (RFC 3207). One answer per recipient after the commit;
 * an unknown outcome closes the connection without the replies that are
 * missing: the sender tries again and `delivered` answers for what is there.
 *
 * A client that the port does not admit needs AUTH (RFC 4954) before MAIL.
 *
 * In: octets, answers, ticks. Out: octets, asks, close: as
 * imap/session/session.h.
 */
#ifndef LMTP_SESSION_H
#define LMTP_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "auth/exchange.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "lmtp/bounce.h"
#include "lmtp/envelope.h"

#define LMTP_RECIPIENTS_MAX 1000 /* of one message; RFC 5321 wants >= 100 */
#define LMTP_LINE_MAX 2048       /* octets; RFC 5321 4.5.3.1 with SMTPUTF8 */
#define LMTP_BAD_MAX 10          /* bad commands since the last delivery */

/* With this many octets of replies the session waits until some were sent. */
#define LMTP_OUTPUT_HIGH (64 * 1024)

/* Replies this old go out when the current command has been answered. */
#define LMTP_GATHER_MS 10

struct lmtp_config {
	const char *hostname;
	uint64_t message_max; /* octets; SIZE */
	uint32_t timeout_ms;  /* idle client */
	uint32_t login_timeout_ms;
	const char *cluster;    /* its id, for XCLIENT; NULL: not offered */
	bool bounce_over_quota; /* a full mailbox gets 552, not 452 */
};

enum lmtp_ask_kind {
	LMTP_ASK_RECIPIENT, /* may this address receive? */
	LMTP_ASK_UPLOAD,    /* room for more octets, or the end */
	LMTP_ASK_DELIVER,   /* into the mailboxes of all recipients */
};

struct lmtp_ask {
	enum lmtp_ask_kind kind;
	struct arena *arena; /* of the transaction */
	enum err err;
	void *owner; /* the port's own */
};

/* An error defers the recipient, unless `bounce` is set too. */
struct lmtp_ask_recipient {
	struct lmtp_ask ask;
	struct slice address; /* without <>, local part unquoted */
	struct slice written; /* without <>, as it was sent */
	const struct lmtp_envelope *envelope;
	bool is_member;     /* of an alias; it is no alias itself */
	struct slice alias; /* the address of the RCPT, if is_member */
	/* answer */
	const struct slice
		*members; /* an alias has these or contacts, and no target */
	size_t member_count;
	void **contacts; /* the targets of further members, who are no users */
	size_t contact_count;
	const char *deferral; /* a 4xx for members who are left out; or NULL */
	void *target;         /* the port's handle, arena-allocated */
	enum bounce bounce;
	const char *reply; /* for an error; NULL: the usual text */
};

struct lmtp_upload; /* the port's: one message on its way to disk */

struct lmtp_ask_upload {
	struct lmtp_ask ask;
	struct lmtp_upload *upload;
	bool finish;
};

/*
 * One per recipient; `err` is the answer: NONE 250, NOT_DONE kinds 4xx, or 5xx
 * with `bounce`. UNKNOWN: close without this reply and the later ones.
 */
struct lmtp_delivery {
	void *target;
	struct slice address;
	struct slice
		original; /* ORCPT, which any sender chooses; may be empty */
	bool skipped;     /* the port's: an earlier attempt has delivered it */
	bool stored;      /* the port's: done, even if `ask.err` is set */
	enum err err;
	enum bounce bounce;
	const char *reply; /* for an error; NULL: the usual text */
};

/*
 * Ends the upload in any case. `ask.err` UNKNOWN: close without the replies
 * that are missing. Each delivery's err is set otherwise.
 */
struct lmtp_ask_deliver {
	struct lmtp_ask ask;
	struct lmtp_upload *upload;
	struct slice mail_from;  /* reverse path without <>, may be empty */
	struct slice message_id; /* may be empty */
	bool unique; /* the same bytes again are a retry (lmtp/identity.h) */
	struct lmtp_delivery *deliveries;
	size_t count;
};

/* A sender, a recipient or a message was refused. All is borrowed. */
struct lmtp_refusal {
	const char *command;    /* "MAIL", "RCPT" or "DATA" */
	struct slice sender;    /* empty: the null sender, or not known */
	struct slice recipient; /* empty for MAIL, or if it is malformed */
	const char *reply;      /* "550 5.1.1 no such user here" */
};

struct lmtp_port {
	/* lmtp_session_answer gives it back; later, never inside the call. */
	void (*ask)(struct lmtp_port *port, struct lmtp_ask *ask);

	/*
	 * A message begins, for at least one recipient; its trace header
	 * (Return-Path, Delivered-To, Received) is the first data that the
	 * session gives. ERR_FULL, ERR_BUSY: 452.
	 */
	must_use enum err (*upload_begin)(struct lmtp_port *port,
					  struct lmtp_upload **upload_r);

	/*
	 * Takes all. `trace` octets do not count for the key of `delivered`:
	 * only octets as received do. False: enough, ask LMTP_ASK_UPLOAD.
	 */
	bool (*upload_add)(struct lmtp_port *port, struct lmtp_upload *upload,
			   struct slice octets, bool trace);
	void (*upload_abort)(struct lmtp_port *port,
			     struct lmtp_upload *upload);
	void (*starttls)(struct lmtp_port *port);

	/* "Tue, 24 Nov 2026 18:00:00 +0000" for Received; in `arena`. */
	struct slice (*date)(struct lmtp_port *port, struct arena *arena);

	/* At each MAIL: may the client send without a login? NULL: it may. */
	bool (*admits)(struct lmtp_port *port);

	/* For the log; may be NULL. */
	void (*refused)(struct lmtp_port *port,
			const struct lmtp_refusal *refusal);

	/* Likewise for a command that is unknown, wrong or out of order. */
	void (*malformed)(struct lmtp_port *port, const char *reply);

	/* The transaction ends and its arena is cleared; may be NULL. */
	void (*reset)(struct lmtp_port *port);

	/* The session ends: answer the request soon. May be NULL. */
	void (*interrupt)(struct lmtp_port *port);

	/* The connection's id in the log, for the 250; may be NULL. */
	const char *connection_id;

	/*
	 * Decides on AUTH and calls lmtp_session_logged_in, later. `login` is
	 * valid until then. NULL: AUTH is not offered.
	 */
	void (*login)(struct lmtp_port *port, const struct auth_login *login);
	bool private; /* passwords may be sent without TLS */
};

struct lmtp_session;

/*
 * `config` and `port` outlive the session; `peer` ("192.0.2.1:4711", for
 * Received and logs) is copied. The greeting is in the output at once.
 */
struct lmtp_session *lmtp_session_new(const struct lmtp_config *config,
				      struct lmtp_port *port, bool tls,
				      bool can_starttls, const char *peer,
				      uint64_t now_ms);

/* The one that lmtp_session_new was given. */
struct lmtp_port *lmtp_session_port(const struct lmtp_session *session);

/* No ask may be outstanding (lmtp_session_busy). */
void lmtp_session_free(struct lmtp_session **sessionp);

/* Takes a prefix of `in` and says how long it was; 0 while it cannot. */
size_t lmtp_session_feed(struct lmtp_session *session, uint64_t now_ms,
			 struct slice in);

/* It would take octets now; else the driver stops reading. */
bool lmtp_session_wants_input(const struct lmtp_session *session);

/*
 * More replies follow without further input from the client, so the driver
 * should leave the output where it is (RFC 2920 section 3.2).
 */
bool lmtp_session_gathers(const struct lmtp_session *session, uint64_t now_ms);

/* Gives an ask back with its answer. */
void lmtp_session_answer(struct lmtp_session *session, uint64_t now_ms,
			 struct lmtp_ask *ask);

/* The port's verdict on a login: an error of login_check, or ERR_NONE. */
void lmtp_session_logged_in(struct lmtp_session *session, uint64_t now_ms,
			    enum err err);

/* After starttls: the handshake is done, nothing from before counts. */
void lmtp_session_tls_up(struct lmtp_session *session, uint64_t now_ms);

/* Returns when it wants to be called next (monotonic ms; UINT64_MAX: never). */
uint64_t lmtp_session_tick(struct lmtp_session *session, uint64_t now_ms);

/* The target of the `n`th accepted recipient of this message; NULL: no more. */
void *lmtp_session_target(const struct lmtp_session *session, size_t n);

enum lmtp_verdict {
	LMTP_FINAL,      /* 2xx or 5xx */
	LMTP_DEFERRED,   /* 4xx */
	LMTP_UNANSWERED, /* the connection closes before this reply */
};

/*
 * For a DELIVER request whose results are set: how the RCPT that begins at
 * delivery `*n` will be answered. Moves `*n` past the members of an alias.
 */
enum lmtp_verdict lmtp_session_verdict(const struct lmtp_session *session,
				       size_t *n);

/* Octets for the client; the driver sends and drops them. */
struct buf *lmtp_session_output(struct lmtp_session *session);

/* Send what is left, then close. */
bool lmtp_session_closing(const struct lmtp_session *session);

/* An ask is outstanding: free only after its answer. */
bool lmtp_session_busy(const struct lmtp_session *session);

/* Server stops: 421 where one can be sent. */
void lmtp_session_shutdown(struct lmtp_session *session, uint64_t now_ms);

/* The same, because the login is no longer valid. `why` is static. */
void lmtp_session_end(struct lmtp_session *session, uint64_t now_ms,
		      const char *why);

#endif

/*
 * An MUPDATE session (RFC 3656): the pure core of one client of the master.
 *
 * It speaks as Cyrus 3.6 does, whose programs are its clients: the same banner,
 * the same texts where a program could read them, UPDATE of certain servers
 * (PARTIAL-UPDATE), COMPRESS. Where the standard and Cyrus differ, the standard
 * wins: texts are always quoted, LOGOUT is answered by BYE.
 *
 * In: octets, answers, changes of the directory, room for output, ticks. Out:
 * octets, asks, close: as imap/session/session.h.
 */
#ifndef MUPDATE_SESSION_H
#define MUPDATE_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"
#include "mupdate/port.h"

/* With this much output the session waits until some was sent. */
#define MUPDATE_OUTPUT_HIGH (256 * 1024) /* octets */

/* Bad commands before authentication until the connection is closed. */
#define MUPDATE_BAD_MAX 10

/* Settings, shared by all sessions; must outlive them. */
struct mupdate_config {
	const char *hostname; /* these three without quotes */
	const char *software;
	const char *version;
	uint32_t login_timeout_ms;
	uint32_t idle_timeout_ms; /* >= 15 min (RFC 3656 section 2) */
	uint32_t login_delay_ms;  /* before the answer to a wrong password */
	unsigned login_failures;  /* until the connection is closed; 0: any */
	bool plain_without_tls;   /* passwords may come in the clear */
	bool compress;            /* the port can */
};

/* What the transport below is, told at start and after STARTTLS. */
struct mupdate_transport {
	bool tls;
	bool can_starttls;
	bool offers_gssapi;
	bool allows_plain; /* the peer may send a password without TLS */
	struct slice tls_exporter; /* RFC 9266 channel binding; empty: none */
	struct slice tls_unique;   /* RFC 5929 channel binding; empty: none */
	struct slice external;     /* who the peer's key is; empty: nobody */
};

struct mupdate_session;

/* `port` and `config` outlive the session. The banner is in the output. */
struct mupdate_session *
mupdate_session_new(const struct mupdate_config *config,
		    struct mupdate_port *port,
		    const struct mupdate_transport *transport, uint64_t now_ms);

/* No ask may be outstanding (mupdate_session_busy). */
void mupdate_session_free(struct mupdate_session **sessionp);

/*
 * Takes a prefix of `in` and says how long it was; 0 while it cannot. It stops
 * behind COMPRESS: what follows is deflated.
 */
size_t mupdate_session_feed(struct mupdate_session *session, uint64_t now_ms,
			    struct slice in);

/* It would take octets now; else the driver stops reading. */
bool mupdate_session_wants_input(const struct mupdate_session *session);

/* Gives an ask back with its answer. */
void mupdate_session_answer(struct mupdate_session *session, uint64_t now_ms,
			    struct mupdate_ask *ask);

/* Names have changed in the local copy of the directory: a stream looks. */
void mupdate_session_changed(struct mupdate_session *session, uint64_t now_ms);

/* Output was sent: a list or a stream goes on. */
void mupdate_session_sent(struct mupdate_session *session, uint64_t now_ms);

/* After starttls: nothing from before counts, and the banner comes again. */
void mupdate_session_tls_up(struct mupdate_session *session, uint64_t now_ms,
			    const struct mupdate_transport *transport);

/* Returns when it wants to be called next (monotonic ms; UINT64_MAX: never). */
uint64_t mupdate_session_tick(struct mupdate_session *session, uint64_t now_ms);

/* Octets for the client; the driver sends and drops them. */
struct buf *mupdate_session_output(struct mupdate_session *session);

/* Send what is left, then close. */
bool mupdate_session_closing(const struct mupdate_session *session);

/* An ask is outstanding: free only after its answer. */
bool mupdate_session_busy(const struct mupdate_session *session);

/*
 * The server stops, or the connection is gone: BYE where one can be sent, after
 * the answer to a command that waits for one. `why` is static text.
 */
void mupdate_session_shutdown(struct mupdate_session *session, const char *why);

/* The login is no longer valid: BYE now, also within a command. */
void mupdate_session_end(struct mupdate_session *session, const char *why);

#endif

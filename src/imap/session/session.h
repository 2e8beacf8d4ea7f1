/*
 * An IMAP session: the pure core of one client connection (RFC 9051, 3501).
 *
 * In: octets, answers to asks, changes of the selected mailbox, room for
 * output, ticks. Out: octets in `imap_session_output`, asks to the port, the
 * wish to close. No I/O, no clock, no thread: the driver in server/ reads,
 * calls, sends; tests and fuzzers drive the same core.
 *
 * Commands run one at a time, in order; what a client pipelines waits in the
 * driver (imap_session_feed takes only what it can use).
 */
#ifndef IMAP_SESSION_H
#define IMAP_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/random.h"
#include "base/slice.h"
#include "imap/session/port.h"

/* With this much output the session waits until some was sent. */
#define IMAP_OUTPUT_HIGH (256 * 1024) /* octets */

/* For the client to read its last lines; then they are thrown away. */
#define IMAP_LINGER_MS (30 * 1000)

/* So long a server that stops waits for the rest of an APPEND. */
#define IMAP_REST_MS 500

#define IMAP_COMPRESS_LIMIT_TEXT \
	"the connections of this user take too much memory"

/* Bad commands in a row before the connection is closed. */
#define IMAP_BAD_MAX 10

/* Settings, shared by all sessions; must outlive them. */
struct imap_config {
	const char *hostname;        /* for the greeting */
	const char *software;        /* ID "name" */
	const char *version;         /* ID "version" */
	const char *cluster;         /* its id (loop_id.h); may be NULL */
	char separator;              /* '/' or '.' */
	const char *prefix_personal; /* "" (altnamespace) or "INBOX/" */
	const char *prefix_others; /* "Other Users/"; NULL: namespace hidden */
	const char *prefix_shared; /* "Shared Folders/"; NULL: hidden */
	uint64_t append_limit;     /* octets of one message */
	uint32_t login_timeout_ms; /* before authentication */
	uint32_t idle_timeout_ms;  /* after it; >= 30 min (RFC 9051 5.4) */
	uint32_t idle_notify_ms;   /* between untagged OKs in IDLE; 0: none */
	uint32_t login_delay_ms;   /* before the answer to a wrong password */
	unsigned login_failures;   /* until the connection is closed; 0: any */
	bool plain_without_tls; /* LOGINDISABLED is not shown (tests, bench) */
};

struct imap_session;

/* What the transport below is, told at start and after STARTTLS. */
struct imap_transport {
	bool tls;
	bool local; /* secure without TLS: a Unix socket, a named network */
	bool can_starttls;
	bool hides_scram;             /* it is accepted, but not advertised */
	bool offers_oauth;            /* OAUTHBEARER and XOAUTH2 */
	bool offers_gssapi;           /* Kerberos */
	unsigned disabled_mechanisms; /* enum auth_mechanism */
	struct slice tls_exporter; /* RFC 9266 channel binding; empty: none */
	struct slice tls_unique;   /* RFC 5929 channel binding; empty: none */
};

/* `port` and `random` outlive the session. Sends the greeting. */
struct imap_session *imap_session_new(const struct imap_config *config,
				      struct imap_port *port,
				      struct random *random,
				      const struct imap_transport *transport,
				      uint64_t now_ms);

/* No ask may be outstanding (imap_session_busy). */
void imap_session_free(struct imap_session **sessionp);

/* Takes a prefix of `in` and says how long it was; 0 while it cannot. */
size_t imap_session_feed(struct imap_session *session, uint64_t now_ms,
			 struct slice in);

/* It would take octets now; else the driver stops reading. */
bool imap_session_wants_input(const struct imap_session *session);

/* Gives an ask back with its answer. */
void imap_session_answer(struct imap_session *session, uint64_t now_ms,
			 struct imap_ask *ask);

/* The selected mailbox changed in the local copy: IDLE looks. */
void imap_session_changed(struct imap_session *session, uint64_t now_ms);

/*
 * The user's rights in the selected mailbox are these now (enum imap_right):
 * PERMANENTFLAGS is told anew. Whoever may no longer read it is told BYE.
 */
void imap_session_rights(struct imap_session *session, uint64_t now_ms,
			 uint32_t rights);

/* Output was sent: a command that waits for that goes on. */
void imap_session_sent(struct imap_session *session, uint64_t now_ms);

/* TLS is up after starttls, or the peer closed its side (`feed` of nothing). */
void imap_session_tls_up(struct imap_session *session, uint64_t now_ms,
			 const struct imap_transport *transport);

/*
 * Deadlines: login, idleness, delay after a wrong password. Returns when it
 * wants to be called next (monotonic ms; UINT64_MAX: never).
 */
uint64_t imap_session_tick(struct imap_session *session, uint64_t now_ms);

/* Octets for the client; the driver sends and drops them. */
struct buf *imap_session_output(struct imap_session *session);

/* Does the output so far end within a response? */
bool imap_session_is_in_response(const struct imap_session *session);

/* Send what is left, then close. */
bool imap_session_closing(const struct imap_session *session);

/*
 * About how many bytes the command under way holds, without the structure of
 * the message that it fetches. Not while the port works on an ask.
 */
size_t imap_session_memory(const struct imap_session *session);

/* An ask is outstanding: free only after its answer. */
bool imap_session_busy(const struct imap_session *session);

/* An ask is outstanding, and its command is a SEARCH, FETCH or LIST that reads.
 */
bool imap_session_only_reads(const struct imap_session *session);

/* It waits for a RENAME, which may have to copy mail. */
bool imap_session_renames(const struct imap_session *session);

/* In those two cases: an untagged OK, unless another line is half written. */
void imap_session_progress(struct imap_session *session);

/* While it only reads: the client has left; the command ends with its ask. */
void imap_session_abandon(struct imap_session *session);

/* The connection is gone, or the server stops: BYE where one can be sent. */
void imap_session_shutdown(struct imap_session *session, uint64_t now_ms,
			   const char *why);

/* The login is no longer valid: BYE now, also within a command. */
void imap_session_end(struct imap_session *session, uint64_t now_ms,
		      const char *why);

/*
 * After a login with imap_ask_password.relayed: the tag of that command, which
 * a relay answers. The session is then good only to be freed. Otherwise empty.
 */
struct slice imap_session_relayed_tag(const struct imap_session *session);

/* Extensions that a client has turned on. */
struct imap_enabled {
	bool condstore;
	bool qresync;
	bool utf8_accept;
	bool rev2;
	bool compressed;
};

/* The state of a session on another server, between two commands or in IDLE. */
struct imap_resume {
	struct imap_enabled enabled;
	/* The arguments of SELECT or EXAMINE as sent; empty: none is open. */
	struct slice mailbox;
	bool examined;
	uint32_t uidvalidity;
	const struct uidset *uids; /* the client's view */
	uint64_t modseq; /* the client knows all flags up to it; may be 0 */
	struct slice idle_tag; /* empty: not in IDLE */
	struct slice input;    /* the start of the client's next line; no LF */
};

/* NAMESPACE shows the view of an administrator: "user/" and no INBOX. */
void imap_session_administer(struct imap_session *session);

/*
 * Makes a new session continue that state for `user`, without a greeting. If
 * the mailbox here is not the one that the client knows, it says BYE.
 */
void imap_session_resume(struct imap_session *session, struct slice user,
			 const struct imap_resume *resume);

struct imap_port *imap_session_port(const struct imap_session *session);

/* The user after authentication; empty before. For status and logs. */
struct slice imap_session_user(const struct imap_session *session);

#endif

/*
 * CalDAV and CardDAV (RFC 4791, RFC 6352) on one HTTP connection. It does no
 * I/O: the driver gives it requests, and carries out those of port.h. Call
 * xml_init before the first session.
 */
#ifndef DAV_SESSION_H
#define DAV_SESSION_H

#include "dav/port.h"
#include "http/exchange.h"
#include "http/sender.h"

/* clang-format off */
#define DAV_METHOD_TABLE(X)                                                \
	X(OPTIONS) X(GET) X(HEAD) X(PUT) X(DELETE) X(COPY) X(MOVE)         \
	X(PROPFIND) X(PROPPATCH) X(MKCOL) X(MKCALENDAR) X(REPORT) X(ACL)   \
	X(POST) X(OTHER)
/* clang-format on */

enum dav_method {
#define X(name) DAV_##name,
	DAV_METHOD_TABLE(X)
#undef X
	DAV_METHODS
};

/* "PROPFIND" and so on. */
const char *dav_method_name(enum dav_method method);

/* Who has sent a request. */
struct dav_login {
	struct http_login http;
	/* The URL is the credential. ERR_NOTFOUND: it is not a valid link. */
	bool by_link;
	struct {
		uint64_t calendar; /* 0: malformed */
		struct slice secret;
	} link;
	struct dav_place published; /* the answer then; it is not copied */
};

/* A request that has ended, for logs and metrics. */
struct dav_outcome {
	enum dav_method method;
	struct slice path;
	unsigned status; /* 0: the connection is closed without an answer */
	const char *why; /* of an error, or NULL */
};

struct dav_port {
	/* True: it has answered. False: it will call dav_session_logged_in. */
	bool (*login)(struct dav_port *port, struct dav_login *login);
	/* The answer comes through dav_session_answer. */
	void (*ask)(struct dav_port *port, struct dav_ask *ask);
	void (*ended)(struct dav_port *port, const struct dav_outcome *outcome);
	/* May be NULL. True: scheduling (RFC 6638) is on. */
	bool (*schedules)(struct dav_port *port);
};

/* Whether the request may change stored data. */
bool dav_ask_writes(enum dav_ask_kind kind);

struct dav_session;

/* `port` outlives the session, and `exchange` its last request. */
struct dav_session *dav_session_new(struct dav_port *port,
				    struct http_exchange *exchange);

/* Not while it is busy. *sessionp becomes NULL. */
void dav_session_free(struct dav_session **sessionp);

/* The port that it was made with. */
struct dav_port *dav_session_port(const struct dav_session *session);

/* For its requests. Their owner is the session. */
extern const struct http_exchange_ops dav_session_http;

/* The port has filled in the answer. */
void dav_session_logged_in(struct dav_session *session);
void dav_session_answer(struct dav_session *session);

/* The output of the exchange has been taken. */
void dav_session_sent(struct dav_session *session);

/* It waits for an answer of the port. */
bool dav_session_busy(const struct dav_session *session);

/* Bytes that the current request holds. Not while it is busy. */
size_t dav_session_memory(const struct dav_session *session);

/*
 * Ends the request as soon as the port has answered. A write that is under way
 * still gets its response; an unfinished request gets 503.
 */
void dav_session_end(struct dav_session *session);

#endif

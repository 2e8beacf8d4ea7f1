/*
 * The server side of one CalDAV and CardDAV connection (RFC 4791, RFC 6352). It
 * does no I/O: the driver feeds it input, sends its output, and carries out the
 * requests of port.h. Call xml_init before the first session.
 */
#ifndef DAV_SESSION_H
#define DAV_SESSION_H

#include "base/clock.h"
#include "dav/port.h"
#include "http/response.h"

#define DAV_SITE_BODY_MAX (32 * 1024) /* of a request that the port claims */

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

struct http_exchange;
struct http_exchange_ops;

/* Who has sent a request. */
struct dav_login {
	const struct http_request *request;
	/* The URL is the credential. ERR_NOTFOUND: it is not a valid link. */
	bool by_link;
	struct {
		uint64_t calendar; /* 0: malformed */
		struct slice secret;
	} link;
	/*
	 * answer. ERR_AUTH: no or wrong credentials. ERR_LOCKED: throttled.
	 * ERR_CANNOT: no login is possible here. ERR_UNAVAILABLE.
	 */
	enum err err;
	const char *why;   /* static, for ERR_CANNOT */
	struct slice user; /* as stored; it is copied */
	bool offers_bearer;
	struct dav_place published; /* in place of `user`; it is not copied */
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
	/*
	 * May be NULL. True: the path is not DAV. The request then goes to
	 * `serve` without a login, which later calls dav_session_respond.
	 */
	bool (*claims)(struct dav_port *port, struct slice path);
	void (*serve)(struct dav_port *port, const struct http_request *request,
		      struct slice body);
	/*
	 * May be NULL. It sees each head first. With a result, it has taken the
	 * request, whose body goes there with `*owner_r`.
	 */
	const struct http_exchange_ops *(*divert)(
		struct dav_port *port, struct http_exchange *exchange,
		const struct http_request *request, void **owner_r);
};

/* Whether the request may change stored data. */
bool dav_ask_writes(enum dav_ask_kind kind);

struct dav_session;

/* `port` and `clock` outlive the session. */
struct dav_session *dav_session_new(struct dav_port *port, struct clock *clock);

/* Not while it is busy. *sessionp becomes NULL. */
void dav_session_free(struct dav_session **sessionp);

/* The port that it was made with. */
struct dav_port *dav_session_port(const struct dav_session *session);

/* Takes input up to the end of one request; returns how many bytes. */
size_t dav_session_feed(struct dav_session *session, struct slice in);
bool dav_session_wants_input(const struct dav_session *session);

/* The port has filled in the answer. */
void dav_session_logged_in(struct dav_session *session);
void dav_session_answer(struct dav_session *session);
void dav_session_respond(struct dav_session *session,
			 const struct http_response *response);

/* What is to be sent; the driver empties it and calls dav_session_sent. */
struct buf *dav_session_output(struct dav_session *session);
void dav_session_sent(struct dav_session *session);

/* Acts on a deadline that has passed; returns the next one, or UINT64_MAX. */
uint64_t dav_session_tick(struct dav_session *session);

/* It waits for an answer of the port. */
bool dav_session_busy(const struct dav_session *session);

/* The connection is to be closed once the output is sent. */
bool dav_session_closing(const struct dav_session *session);

/* Bytes that the current request holds. Not while it is busy. */
size_t dav_session_memory(const struct dav_session *session);

/*
 * Closes the connection as soon as the port has answered. A write that is under
 * way still gets its response; an unfinished request gets 503.
 */
void dav_session_end(struct dav_session *session);

#endif

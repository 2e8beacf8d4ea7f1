/*
 * The server side of one HTTP/1.1 connection. It does no I/O: the driver feeds
 * it input, sends its output and calls it back at its deadline.
 *
 * Requests are handled one at a time, so pipelined ones are answered in order.
 * No route takes a request body: a request with one is refused unread, and the
 * connection is closed.
 */
#ifndef HTTP_SESSION_H
#define HTTP_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/clock.h"
#include "http/head.h"
#include "http/response.h"

struct http_session;

/*
 * Must call http_session_respond once, before it returns or later. `request` is
 * borrowed until it returns or responds, whichever comes first.
 */
typedef void http_handler(void *owner, const struct http_request *request);

/* A route for GET serves HEAD too. A table ends with a zeroed row. */
struct http_route {
	const char *method;
	const char *path;
	http_handler *handler;
};

/* `routes` and `clock` outlive the session; `owner` is for the handlers. */
struct http_session *http_session_new(const struct http_route *routes,
				      void *owner, struct clock *clock);

/* Also while a response is outstanding. *sessionp becomes NULL. */
void http_session_free(struct http_session **sessionp);

/* Takes input up to the end of one request; returns how many bytes. */
size_t http_session_feed(struct http_session *session, struct slice in);

/* False while a handler has not responded, and when the session is closing. */
bool http_session_wants_input(const struct http_session *session);

/* Answers the current request. `response` is copied. */
void http_session_respond(struct http_session *session,
			  const struct http_response *response);

/* Acts on a deadline that has passed; returns the next one, or UINT64_MAX. */
uint64_t http_session_tick(struct http_session *session);

/* What is to be sent; the driver empties it. */
struct buf *http_session_output(struct http_session *session);

/* The connection is to be closed once the output is sent. */
bool http_session_closing(const struct http_session *session);

#endif

/*
 * The server side of an HTTP/1.1 connection. It does no I/O: the driver feeds
 * it input, sends its output and calls it back at its deadline. Requests are
 * handled one at a time, so pipelined ones are answered in order.
 */
#ifndef HTTP_EXCHANGE_H
#define HTTP_EXCHANGE_H

#include "base/clock.h"
#include "http/head.h"
#include "http/response.h"

#define HTTP_BODY_MS 60000 /* for each HTTP_BODY_STEP bytes of a body */
#define HTTP_BODY_STEP 16384
/* Of a body that nothing reads. With a longer one the connection is closed. */
#define HTTP_DISCARD_MAX (1u << 20)

struct http_exchange;

/* The owner may respond inside any of these; no other call follows then. */
struct http_exchange_ops {
	/* `request` is valid until the response is complete. */
	void (*head)(void *owner, const struct http_request *request);
	/*
	 * After http_exchange_read: the body in pieces, then its end. If `data`
	 * is NULL, no body is read, and a request that has one is the last.
	 */
	void (*data)(void *owner, struct slice data);
	void (*end)(void *owner);
	/* Instead of `end`; the owner must respond with 400, 408 or 413. */
	void (*failed)(void *owner, unsigned status);
};

/* `ops` and `clock` outlive the exchange. */
struct http_exchange *http_exchange_new(const struct http_exchange_ops *ops,
					void *owner, struct clock *clock);

/* In any state. *exchangep becomes NULL. */
void http_exchange_free(struct http_exchange **exchangep);

/* Takes input up to the end of one request; returns how many bytes. */
size_t http_exchange_feed(struct http_exchange *exchange, struct slice in);
bool http_exchange_wants_input(const struct http_exchange *exchange);

/* Reads a body of at most `max` bytes. May call `end` or `failed` at once. */
void http_exchange_read(struct http_exchange *exchange, uint64_t max);

/* Sends a whole response. One with the status 204 or 304 has no body. */
void http_exchange_respond(struct http_exchange *exchange,
			   const struct http_response *response);

/* Streams a response: its head, pieces of its body, and its end. */
void http_exchange_begin(struct http_exchange *exchange,
			 const struct http_response *response);
void http_exchange_write(struct http_exchange *exchange, struct slice data);
void http_exchange_end(struct http_exchange *exchange);

/* Closes after the current response, or now if no request is under way. */
void http_exchange_finish(struct http_exchange *exchange);

/* Closes now. A response that was begun stays visibly incomplete. */
void http_exchange_abort(struct http_exchange *exchange);

/* Acts on a deadline that has passed; returns the next one, or UINT64_MAX. */
uint64_t http_exchange_tick(struct http_exchange *exchange);

/* What is to be sent; the driver empties it. */
struct buf *http_exchange_output(struct http_exchange *exchange);

/* The connection is to be closed once the output is sent. */
bool http_exchange_closing(const struct http_exchange *exchange);

#endif

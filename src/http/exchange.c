/*
 * The states of a connection (exchange.h):
 *
 *   IDLE -> HEAD -> HANDLING [-> BODY -> HANDLING] [-> DISCARD] -> IDLE
 *
 * DISCARD skips the body of a request that was answered early, so that a client
 * can repeat it with a password on the same connection.
 */
#include "http/exchange.h"

#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"
#include "http/body.h"

enum state {
	IDLE,
	HEAD,
	HANDLING,
	BODY,
	DISCARD,
	CLOSING
};

struct http_exchange {
	const struct http_exchange_ops *ops;
	void *owner;
	struct clock *clock;
	enum state state;
	uint64_t deadline_ms; /* while it wants input */
	struct buf head;      /* may hold a password */
	struct http_request request;
	struct http_framing framing;
	struct http_body body;
	uint64_t room;    /* bytes that the body may still have */
	uint64_t arrived; /* since the deadline was set */
	bool expects;     /* the client waits for "100 Continue" */
	struct buf out;
};

static void enter(struct http_exchange *exchange, enum state state,
		  uint64_t timeout_ms)
{
	exchange->state = state;
	exchange->deadline_ms = clock_mono_ms(exchange->clock) + timeout_ms;
	exchange->arrived = 0;
}

struct http_exchange *http_exchange_new(const struct http_exchange_ops *ops,
					void *owner, struct clock *clock)
{
	struct http_exchange *exchange = mem_zalloc(1, sizeof(*exchange));

	exchange->ops = ops;
	exchange->owner = owner;
	exchange->clock = clock;
	enter(exchange, HEAD, HTTP_HEAD_MS);
	return exchange;
}

void http_exchange_free(struct http_exchange **exchangep)
{
	struct http_exchange *exchange = *exchangep;

	*exchangep = NULL;
	secret_fini(&exchange->head);
	buf_fini(&exchange->out);
	mem_free(exchange);
}

/* ---- responses ---- */

static void prepare_framing(struct http_exchange *exchange)
{
	MUST(exchange->state == HANDLING || exchange->state == BODY);
	exchange->state = HANDLING;
	exchange->framing.now_s =
		(int64_t)(clock_wall_ms(exchange->clock) / 1000);
	if (exchange->body.state != HTTP_BODY_DONE &&
	    (exchange->expects || exchange->body.left > HTTP_DISCARD_MAX))
		exchange->framing.keep_alive = false;
}

static void responded(struct http_exchange *exchange)
{
	secret_fini(&exchange->head);
	exchange->room = HTTP_DISCARD_MAX;
	if (!exchange->framing.keep_alive)
		exchange->state = CLOSING;
	else if (exchange->body.state != HTTP_BODY_DONE)
		enter(exchange, DISCARD, HTTP_BODY_MS);
	else
		enter(exchange, IDLE, HTTP_IDLE_MS);
}

void http_exchange_respond(struct http_exchange *exchange,
			   const struct http_response *response)
{
	prepare_framing(exchange);
	http_response_write(response, &exchange->framing, &exchange->out);
	responded(exchange);
}

/* HTTP/1.0 has no chunks: there the end of the connection ends the body. */
void http_exchange_begin(struct http_exchange *exchange,
			 const struct http_response *response)
{
	bool chunked = exchange->request.minor > 0;

	prepare_framing(exchange);
	exchange->framing.keep_alive &= chunked;
	http_response_begin(response, &exchange->framing, chunked,
			    &exchange->out);
}

void http_exchange_write(struct http_exchange *exchange, struct slice data)
{
	bool chunked = exchange->request.minor > 0;

	if (data.len == 0 || exchange->framing.head_only)
		return;
	if (chunked)
		buf_printf(&exchange->out, "%zx\r\n", data.len);
	buf_add_slice(&exchange->out, data);
	if (chunked)
		buf_add_str(&exchange->out, "\r\n");
}

void http_exchange_end(struct http_exchange *exchange)
{
	if (exchange->request.minor > 0 && !exchange->framing.head_only)
		buf_add_str(&exchange->out, "0\r\n\r\n");
	responded(exchange);
}

void http_exchange_finish(struct http_exchange *exchange)
{
	exchange->framing.keep_alive = false;
	if (exchange->state != HANDLING && exchange->state != BODY)
		exchange->state = CLOSING;
}

void http_exchange_abort(struct http_exchange *exchange)
{
	exchange->state = CLOSING;
}

/* ---- the head ---- */

static void begin_handling(struct http_exchange *exchange, bool keep_alive)
{
	exchange->state = HANDLING;
	exchange->framing = (struct http_framing){
		.head_only = slice_has_prefix(buf_slice(&exchange->head),
					      SLICE_LIT("HEAD ")),
		.keep_alive = keep_alive,
	};
}

static void refuse(struct http_exchange *exchange, unsigned status)
{
	begin_handling(exchange, false);
	http_exchange_respond(exchange,
			      &(struct http_response){ .status = status });
}

/* Returns 0, or the status with which the request must be refused. */
static unsigned begin_body(struct http_exchange *exchange)
{
	struct http_request *request = &exchange->request;
	struct slice expect;
	unsigned status;

	if (!exchange->ops->data) {
		exchange->body.state = HTTP_BODY_DONE;
		request->keep_alive &= !request->has_body;
		return 0;
	}
	status = http_body_begin(&exchange->body, request);
	exchange->expects = !status && request->minor > 0 &&
			    http_request_field(request, "Expect", &expect);
	if (exchange->expects &&
	    !slice_eq_nocase(expect, SLICE_LIT("100-continue")))
		return 417;
	return status;
}

static void dispatch(struct http_exchange *exchange)
{
	struct http_request *request = &exchange->request;
	unsigned status =
		http_request_parse(buf_slice(&exchange->head), request);

	if (!status)
		status = begin_body(exchange);
	if (status) {
		refuse(exchange, status);
		return;
	}
	begin_handling(exchange, request->keep_alive);
	exchange->ops->head(exchange->owner, request);
}

/* ---- the body ---- */

static void fail_body(struct http_exchange *exchange, unsigned status)
{
	bool has_owner = exchange->state != DISCARD;

	exchange->framing.keep_alive = false;
	exchange->state = has_owner ? HANDLING : CLOSING;
	if (has_owner)
		exchange->ops->failed(exchange->owner, status);
}

void http_exchange_read(struct http_exchange *exchange, uint64_t max)
{
	MUST(exchange->state == HANDLING);
	if (exchange->body.state == HTTP_BODY_DONE) {
		exchange->ops->end(exchange->owner);
		return;
	}
	if (exchange->body.left > max) {
		fail_body(exchange, 413);
		return;
	}
	if (exchange->expects)
		buf_add_str(&exchange->out, "HTTP/1.1 100 Continue\r\n\r\n");
	exchange->expects = false;
	exchange->room = max;
	enter(exchange, BODY, HTTP_BODY_MS);
}

static void take_body(struct http_exchange *exchange, struct slice *in)
{
	struct http_body *body = &exchange->body;
	struct slice data;

	if (!http_body_take(body, in, &data)) {
		fail_body(exchange, 400);
		return;
	}
	if (data.len + body->left > exchange->room) {
		fail_body(exchange, 413);
		return;
	}
	exchange->room -= data.len;
	exchange->arrived += data.len;
	if (exchange->state == DISCARD) {
		if (body->state == HTTP_BODY_DONE)
			enter(exchange, IDLE, HTTP_IDLE_MS);
		return;
	}
	if (exchange->arrived >= HTTP_BODY_STEP)
		enter(exchange, BODY, HTTP_BODY_MS);
	if (data.len > 0)
		exchange->ops->data(exchange->owner, data);
	if (exchange->state == BODY && body->state == HTTP_BODY_DONE) {
		exchange->state = HANDLING;
		exchange->ops->end(exchange->owner);
	}
}

/* ---- for the driver ---- */

size_t http_exchange_feed(struct http_exchange *exchange, struct slice in)
{
	struct slice rest = in;

	if (exchange->state == IDLE && in.len > 0)
		enter(exchange, HEAD, HTTP_HEAD_MS);
	if (exchange->state == HEAD) {
		unsigned status = http_head_collect(&exchange->head, &rest);

		if (status == 200)
			dispatch(exchange);
		else if (status)
			refuse(exchange, status);
	}
	while (rest.len > 0 &&
	       (exchange->state == BODY || exchange->state == DISCARD))
		take_body(exchange, &rest);
	return in.len - rest.len;
}

bool http_exchange_wants_input(const struct http_exchange *exchange)
{
	return exchange->state != HANDLING && exchange->state != CLOSING;
}

uint64_t http_exchange_tick(struct http_exchange *exchange)
{
	if (!http_exchange_wants_input(exchange))
		return UINT64_MAX;
	if (clock_mono_ms(exchange->clock) < exchange->deadline_ms)
		return exchange->deadline_ms;
	if (exchange->state == BODY)
		fail_body(exchange, 408);
	else if (exchange->head.len > 0)
		refuse(exchange, 408);
	exchange->state = CLOSING;
	return UINT64_MAX;
}

struct buf *http_exchange_output(struct http_exchange *exchange)
{
	return &exchange->out;
}

bool http_exchange_closing(const struct http_exchange *exchange)
{
	return exchange->state == CLOSING;
}

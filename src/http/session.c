/*
 * The states of an HTTP connection:
 *
 *   IDLE -> HEAD -> HANDLING -> IDLE, or CLOSING
 *
 * A new connection starts in HEAD. Whatever leaves the end of a request in
 * doubt closes the connection after the response.
 */
#include "http/session.h"

#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"

enum state {
	IDLE,
	HEAD,
	HANDLING,
	CLOSING
};

struct http_session {
	const struct http_route *routes;
	void *owner;
	struct clock *clock;
	enum state state;
	uint64_t deadline_ms; /* in IDLE and HEAD */
	struct buf head;      /* may hold a password */
	struct http_framing framing;
	struct buf out;
};

static void enter(struct http_session *session, enum state state,
		  uint64_t timeout_ms)
{
	session->state = state;
	session->deadline_ms = clock_mono_ms(session->clock) + timeout_ms;
}

struct http_session *http_session_new(const struct http_route *routes,
				      void *owner, struct clock *clock)
{
	struct http_session *session = mem_zalloc(1, sizeof(*session));

	session->routes = routes;
	session->owner = owner;
	session->clock = clock;
	enter(session, HEAD, HTTP_HEAD_MS);
	return session;
}

void http_session_free(struct http_session **sessionp)
{
	struct http_session *session = *sessionp;

	*sessionp = NULL;
	secret_fini(&session->head);
	buf_fini(&session->out);
	mem_free(session);
}

/* ---- responses ---- */

void http_session_respond(struct http_session *session,
			  const struct http_response *response)
{
	MUST(session->state == HANDLING);
	session->framing.now_s =
		(int64_t)(clock_wall_ms(session->clock) / 1000);
	http_response_write(response, &session->framing, &session->out);
	enter(session, session->framing.keep_alive ? IDLE : CLOSING,
	      HTTP_IDLE_MS);
}

static void respond_status(struct http_session *session, unsigned status)
{
	http_session_respond(session,
			     &(struct http_response){ .status = status });
}

static void begin_handling(struct http_session *session, bool keep_alive)
{
	session->state = HANDLING;
	session->framing = (struct http_framing){
		.head_only = slice_has_prefix(buf_slice(&session->head),
					      SLICE_LIT("HEAD ")),
		.keep_alive = keep_alive,
	};
}

static void refuse(struct http_session *session, unsigned status)
{
	begin_handling(session, false);
	respond_status(session, status);
}

/* ---- routes ---- */

static bool serves(const struct http_route *route, struct slice method)
{
	if (slice_eq(method, SLICE_LIT("HEAD")))
		method = SLICE_LIT("GET");
	return slice_eq(method, slice_str(route->method));
}

/* 405 with the methods that the path has, or 404 if it has none. */
static void respond_no_route(struct http_session *session, struct slice path)
{
	struct http_field allow = { .name = SLICE_LIT("Allow") };
	struct buf methods = { 0 };

	for (const struct http_route *at = session->routes; at->path; at++)
		if (slice_eq(path, slice_str(at->path)))
			buf_printf(&methods, "%s%s%s", methods.len ? ", " : "",
				   at->method,
				   serves(at, SLICE_LIT("HEAD")) ? ", HEAD"
								 : "");
	allow.value = buf_slice(&methods);
	http_session_respond(session, &(struct http_response){
					      .status = methods.len ? 405 : 404,
					      .fields = &allow,
					      .field_count = methods.len > 0,
				      });
	buf_fini(&methods);
}

static void dispatch(struct http_session *session)
{
	const struct http_route *route = session->routes;
	struct http_request request;
	unsigned status =
		http_request_parse(buf_slice(&session->head), &request);

	if (status) {
		refuse(session, status);
		return;
	}
	begin_handling(session, request.keep_alive && !request.has_body);
	while (route->path &&
	       !(slice_eq(request.path, slice_str(route->path)) &&
		 serves(route, request.method)))
		route++;
	if (!route->path)
		respond_no_route(session, request.path);
	else if (request.has_body)
		respond_status(session, 413);
	else
		route->handler(session->owner, &request);
}

/* ---- input ---- */

static void refuse_long_head(struct http_session *session)
{
	struct slice head = buf_slice(&session->head);

	refuse(session, slice_find(head, '\n') < head.len ? 431 : 414);
}

/* A line of the head is complete. True: it was the last one. */
static bool end_line(struct http_session *session)
{
	struct slice head = buf_slice(&session->head);

	if (!slice_has_suffix(head, SLICE_LIT("\r\n"))) {
		refuse(session, 400);
	} else if (head.len == 2) { /* RFC 9112 section 2.2 */
		buf_clear(&session->head);
		return false;
	} else if (slice_has_suffix(head, SLICE_LIT("\r\n\r\n"))) {
		dispatch(session);
	} else {
		return false;
	}
	secret_fini(&session->head);
	return true;
}

size_t http_session_feed(struct http_session *session, struct slice in)
{
	size_t taken = 0;

	if (session->state == IDLE && in.len > 0)
		enter(session, HEAD, HTTP_HEAD_MS);
	while (session->state == HEAD && taken < in.len) {
		size_t room = HTTP_HEAD_MAX - session->head.len;
		struct slice rest = slice_first(slice_from(in, taken), room);
		size_t end = slice_find(rest, '\n');
		struct slice piece = slice_first(rest, end + 1);

		buf_add_slice(&session->head, piece);
		taken += piece.len;
		if (end < rest.len && end_line(session))
			break;
		if (session->head.len == HTTP_HEAD_MAX)
			refuse_long_head(session);
	}
	return taken;
}

bool http_session_wants_input(const struct http_session *session)
{
	return session->state == IDLE || session->state == HEAD;
}

uint64_t http_session_tick(struct http_session *session)
{
	if (!http_session_wants_input(session))
		return UINT64_MAX;
	if (clock_mono_ms(session->clock) < session->deadline_ms)
		return session->deadline_ms;
	if (session->head.len > 0)
		refuse(session, 408);
	session->state = CLOSING;
	return UINT64_MAX;
}

struct buf *http_session_output(struct http_session *session)
{
	return &session->out;
}

bool http_session_closing(const struct http_session *session)
{
	return session->state == CLOSING;
}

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

size_t http_session_feed(struct http_session *session, struct slice in)
{
	struct slice rest = in;
	unsigned status;

	if (session->state == IDLE && in.len > 0)
		enter(session, HEAD, HTTP_HEAD_MS);
	if (session->state != HEAD)
		return 0;
	status = http_head_collect(&session->head, &rest);
	if (status == 200)
		dispatch(session);
	else if (status)
		refuse(session, status);
	if (status)
		secret_fini(&session->head);
	return in.len - rest.len;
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

/*
 * An HTTP session: routes, keep-alive, limits and deadlines.
 */
#include <criterion/criterion.h>

#include "base/text/percent.h"
#include "http/route.h"
#include "../../support/drivers.h"

#define GET_ECHO "GET /echo HTTP/1.1\r\nHost: a\r\n"

struct server {
	struct clock_manual clock;
	struct http_exchange *session;
	unsigned postponed;
};

/* The body is the query, and Echo is the decoded field Say. */
static void echo(void *owner, const struct http_request *request)
{
	struct server *server = owner;
	struct http_field field = { .name = SLICE_LIT("Echo") };
	struct buf said = { 0 };
	struct slice say;
	bool decoded;

	(void)http_request_field(request, "say", &say);
	decoded = percent_decode(say, &said);
	field.value = buf_slice(&said);
	http_exchange_respond(server->session,
			      &(struct http_response){
				      .status = decoded ? 200 : 400,
				      .fields = &field,
				      .field_count = 1,
				      .body = request->query,
			      });
	buf_fini(&said);
}

static void later(void *owner, const struct http_request *request unused_arg)
{
	struct server *server = owner;

	server->postponed++;
}

static const struct http_route routes[] = {
	{ "GET", "/echo", echo },
	{ "GET", "/later", later },
	{ 0 },
};

static void on_head(void *owner, const struct http_request *request)
{
	struct server *server = owner;

	http_route(server->session, routes, owner, request);
}

static const struct http_exchange_ops http_ops = { .head = on_head };

static void server_init(struct server *server)
{
	*server = (struct server){ 0 };
	clock_manual_init(&server->clock, 1000, 784111777000);
	server->session =
		http_exchange_new(&http_ops, server, &server->clock.clock);
}

/* Feeds pieces of `step` bytes; returns how many bytes were not taken. */
static size_t feed(struct server *server, const char *text, size_t step)
{
	struct slice in = slice_str(text);

	while (in.len > 0 && http_exchange_wants_input(server->session))
		in = slice_from(in, http_exchange_feed(server->session,
						       slice_first(in, step)));
	return in.len;
}

static const char *output(const struct server *server)
{
	return buf_cstr(http_exchange_output(server->session));
}

/* The same whether the request comes whole or byte by byte. */
static void expect(const char *request, const char *part, bool closing)
{
	static const size_t steps[] = { SIZE_MAX, 1 };

	for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
		struct server server;

		server_init(&server);
		(void)feed(&server, request, steps[i]);
		cr_assert(strstr(output(&server), part), "%.80s gave %s",
			  request, output(&server));
		cr_assert_eq(http_exchange_closing(server.session), closing,
			     "%.80s", request);
		http_exchange_free(&server.session);
	}
}

Test(http, a_response_has_its_date_and_length)
{
	expect("\r\nGET /echo?hi HTTP/1.1\r\nHost: a\r\nSAY:  a%20b \r\n\r\n",
	       "HTTP/1.1 200 OK\r\n"
	       "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n"
	       "Echo: a b\r\n"
	       "Cache-Control: no-store\r\n"
	       "Content-Type: text/plain; charset=utf-8\r\n"
	       "Content-Length: 2\r\n"
	       "Connection: keep-alive\r\n\r\nhi",
	       false);
}

Test(http, head_has_the_length_but_no_body)
{
	expect("HEAD /echo?abc HTTP/1.1\r\nHost: a\r\n\r\n" GET_ECHO "\r\n",
	       "Length: 3\r\nConnection: keep-alive\r\n\r\nHTTP/1.1 200",
	       false);
}

Test(http, the_version_and_connection_decide_on_keep_alive)
{
	expect("GET /echo HTTP/1.0\r\n\r\n", "Connection: close", true);
	expect("GET /echo HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n",
	       "Connection: keep-alive", false);
	expect(GET_ECHO "Connection: close\r\n\r\n", "Connection: close", true);
	expect(GET_ECHO "Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n", " 200 ",
	       false);
}

Test(http, routes_are_found_by_path_and_method)
{
	expect("GET http://a:80/echo?q HTTP/1.1\r\nHost: a\r\n\r\n",
	       "\r\n\r\nq", false);
	expect("GET /echo/ HTTP/1.1\r\nHost: a\r\n\r\n", " 404 ", false);
	expect("DELETE /echo HTTP/1.1\r\nHost: a\r\n\r\n",
	       "Allow: GET, HEAD\r\n", false);
}

Test(http, a_body_is_never_read_as_a_request)
{
	expect(GET_ECHO "Content-Length: 0\r\n\r\n", " 200 ", false);
	expect(GET_ECHO "Content-Length: 9\r\n\r\nGET /echo", " 413 ", true);
	expect(GET_ECHO "Transfer-Encoding: chunked\r\n\r\n", " 413 ", true);
	expect(GET_ECHO "Expect: x\r\nContent-Length: 1\r\n\r\n", " 413 ",
	       true);
	expect("POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx",
	       " 405 ", true);
}

Test(http, a_value_cannot_leave_its_field)
{
	expect(GET_ECHO "Say: a%0d%0aEvil:%201%00\xc3\xa4\r\n\r\n",
	       "Echo: a%0D%0AEvil: 1%00%C3%A4\r\n", false);
	expect(GET_ECHO "Say:\r\nOther: b\r\n\r\n", "Echo: \r\n", false);
	expect(GET_ECHO "Say: a\r\nSay: b\r\n\r\n", "Echo: \r\n", false);
	expect(GET_ECHO "Say: 100%\r\n\r\n", " 400 ", false);
	expect(GET_ECHO "Say: %4g\r\n\r\n", " 400 ", false);
}

Test(http, malformed_requests_close_the_connection)
{
	static const char *const requests[] = {
		"GET /echo HTTP/1.1\nHost: a\n\n",
		"GET /echo HTTP/1.1\r\n\r\n",
		"a LOGIN john secret\r\n\r\n",
		GET_ECHO "Host: b\r\n\r\n",
		GET_ECHO "Say : a\r\n\r\n",
		GET_ECHO "Say\r\n\r\n",
		GET_ECHO "Say: a\r\n b\r\n\r\n",
		GET_ECHO "Say: a\rb\r\n\r\n",
		GET_ECHO "Content-Length: x\r\n\r\n",
	};

	for (size_t i = 0; i < ARRAY_LEN(requests); i++)
		expect(requests[i], "HTTP/1.1 400 ", true);
	expect("GET /echo HTTP/2.0\r\nHost: a\r\n\r\n", " 505 ", true);
}

static void expect_repeated(const char *start, const char *piece, size_t count,
			    const char *end, const char *part)
{
	struct buf request = { 0 };

	buf_add_str(&request, start);
	for (size_t i = 0; i < count; i++)
		buf_add_str(&request, piece);
	buf_add_str(&request, end);
	expect(buf_cstr(&request), part, strcmp(part, " 200 ") != 0);
	buf_fini(&request);
}

Test(http, each_limit_has_its_status)
{
	size_t room = HTTP_HEAD_MAX - strlen(GET_ECHO "A: \r\n\r\n");

	expect_repeated("GET /echo?", "a", HTTP_TARGET_MAX, " HTTP/1.0\r\n\r\n",
			" 414 ");
	expect_repeated("GET /", "a", HTTP_HEAD_MAX, "", " 414 ");
	expect_repeated(GET_ECHO "A: ", "a", room, "\r\n\r\n", " 200 ");
	expect_repeated(GET_ECHO "A: ", "a", room + 1, "\r\n\r\n", " 431 ");
	expect_repeated(GET_ECHO, "A: b\r\n", HTTP_FIELDS_MAX - 1, "\r\n",
			" 200 ");
	expect_repeated(GET_ECHO, "A: b\r\n", HTTP_FIELDS_MAX, "\r\n", " 431 ");
}

Test(http, the_next_request_waits_for_a_late_response)
{
	struct server server;

	server_init(&server);
	cr_assert_eq(feed(&server,
			  "GET /later HTTP/1.1\r\nHost: a\r\n\r\n" GET_ECHO,
			  SIZE_MAX),
		     strlen(GET_ECHO));
	cr_assert_eq(server.postponed, 1);
	clock_manual_advance(&server.clock, HTTP_IDLE_MS);
	cr_assert_eq(http_exchange_tick(server.session), UINT64_MAX);
	cr_assert_str_empty(output(&server));
	http_exchange_respond(server.session,
			      &(struct http_response){ .status = 503 });
	cr_assert(strstr(output(&server), "\r\n\r\n503 Service Unavailable\n"));
	cr_assert(http_exchange_wants_input(server.session));
	http_exchange_free(&server.session);
}

Test(http, a_head_that_trickles_in_gains_no_time)
{
	struct server server;

	server_init(&server);
	clock_manual_advance(&server.clock, HTTP_HEAD_MS - 1);
	(void)feed(&server, GET_ECHO, 1);
	cr_assert_eq(http_exchange_tick(server.session), 1000 + HTTP_HEAD_MS);
	clock_manual_advance(&server.clock, 1);
	cr_assert_eq(http_exchange_tick(server.session), UINT64_MAX);
	cr_assert(strstr(output(&server), " 408 "));
	cr_assert(http_exchange_closing(server.session));
	http_exchange_free(&server.session);
}

Test(http, an_idle_connection_is_closed_without_a_response)
{
	struct server server;

	server_init(&server);
	(void)feed(&server, GET_ECHO "\r\n", SIZE_MAX);
	buf_clear(http_exchange_output(server.session));
	cr_assert_eq(http_exchange_tick(server.session), 1000 + HTTP_IDLE_MS);
	clock_manual_advance(&server.clock, HTTP_IDLE_MS);
	(void)http_exchange_tick(server.session);
	cr_assert(http_exchange_closing(server.session));
	cr_assert_str_empty(output(&server));
	http_exchange_free(&server.session);
}

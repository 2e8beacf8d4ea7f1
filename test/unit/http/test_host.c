/*
 * Several services on one connection.
 */
#include <criterion/criterion.h>

#include "http/host.h"
#include "../../support/drivers.h"

#define GET(path) "GET " path " HTTP/1.1\r\nHost: a\r\n\r\n"

/* A service on the connection. It responds with its name and the body. */
struct visit {
	const char *name;
	struct buf body;
	unsigned opened;
	unsigned closed;
	bool is_waiting;
	bool stopped;
};

static struct clock_manual now;
static struct http_host host;
static struct visit slow = { .name = "slow:" }, rest = { .name = "rest:" };
static bool is_gone;

static void on_head(void *owner unused_arg,
		    const struct http_request *request unused_arg)
{
	http_exchange_read(host.exchange, 10);
}

static void on_data(void *owner, struct slice data)
{
	buf_add_slice(&((struct visit *)owner)->body, data);
}

static void respond(void *owner, void *result unused_arg)
{
	struct visit *visit = owner;
	struct buf text = { 0 };

	buf_printf(&text, "%s%s.", visit->name, buf_cstr(&visit->body));
	http_exchange_respond(host.exchange, &(struct http_response){
						     .status = 200,
						     .body = buf_slice(&text),
					     });
	visit->is_waiting = false;
	buf_fini(&visit->body);
	buf_fini(&text);
}

static void on_end(void *owner)
{
	if (owner == &slow)
		slow.is_waiting = true;
	else
		respond(owner, NULL);
}

static void on_failed(void *owner unused_arg, unsigned status)
{
	http_exchange_respond(host.exchange,
			      &(struct http_response){ .status = status });
}

static bool is_slow(struct http_host *asker unused_arg, struct slice path)
{
	return slice_eq(path, SLICE_LIT("/slow"));
}

static void *open_visit(struct http_host *opener)
{
	struct visit *visit = opener->current->has ? &slow : &rest;

	visit->opened++;
	return visit;
}

static bool is_busy(const void *owner)
{
	return ((const struct visit *)owner)->is_waiting;
}

static void stop(void *owner, bool at_once unused_arg)
{
	((struct visit *)owner)->stopped = true;
}

static void close_visit(void *owner)
{
	((struct visit *)owner)->closed++;
	if (owner != &slow)
		http_host_closed(&host);
}

static const struct http_exchange_ops requests = { on_head, on_data, on_end,
						   on_failed };
static const struct http_service_ops ops = {
	.http = &requests,
	.open = open_visit,
	.answer = respond,
	.is_busy = is_busy,
	.stop = stop,
	.close = close_visit,
};
static const struct http_service slow_service = { &ops, is_slow, NULL };
static const struct http_service rest_service = { &ops, NULL, NULL };

static void gone(struct http_host *closed unused_arg)
{
	is_gone = true;
}

static void begin(void)
{
	static const struct http_service *const services[] = { &slow_service,
							       &rest_service,
							       NULL };

	clock_manual_init(&now, 0, 0);
	http_host_open(&host, services, &now.clock);
}

static void feed(const char *text)
{
	cr_assert_eq(http_exchange_feed(host.exchange, slice_str(text)),
		     strlen(text));
}

static bool has_sent(const char *part)
{
	return strstr(buf_cstr(http_exchange_output(host.exchange)), part);
}

TestSuite(host, .init = begin);

Test(host, each_request_and_its_body_go_to_the_service_of_its_path)
{
	feed(GET("/other"));
	feed("PUT /slow HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nab");
	cr_assert(has_sent("rest:.") && !has_sent("slow:"));
	cr_assert(http_host_is_busy(&host));
	http_host_answer(&host, NULL);
	feed("PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nc");
	cr_assert(has_sent("slow:ab.") && has_sent("rest:c."));
	cr_assert(slow.opened == 1 && rest.opened == 1);
}

Test(host, a_stop_waits_for_the_response_and_opens_no_service)
{
	feed(GET("/slow"));
	http_host_stop(&host, false);
	cr_assert(slow.stopped && !rest.stopped);
	cr_assert_not(http_exchange_closing(host.exchange));
	http_host_answer(&host, NULL);
	cr_assert(has_sent("slow:.") && http_exchange_closing(host.exchange));
}

Test(host, it_is_gone_only_when_each_service_has_closed)
{
	feed(GET("/slow"));
	http_host_answer(&host, NULL);
	feed(GET("/"));
	http_host_close(&host, gone);
	cr_assert(slow.closed == 1 && !is_gone);
	http_host_closed(&host);
	cr_assert(slow.closed == 1 && rest.closed == 1 && is_gone);
}

Test(host, one_that_was_never_opened_is_gone_at_once)
{
	struct http_host unopened = { .begin = NULL };

	http_host_close(&unopened, gone);
	cr_assert(is_gone);
}

/*
 * Any bytes as HTTP requests. The output must not depend on how they are split,
 * and an echoed value must stay inside its field.
 */
#include <stdint.h>

#include "base/panic.h"
#include "base/text/percent.h"
#include "http/range.h"
#include "http/sender.h"
#include "http/route.h"
#include "../../support/drivers.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_sender(const struct http_request *request)
{
	struct slice items[4];
	size_t count = http_sender_last_items(request, "X-Forwarded-For", items,
					      ARRAY_LEN(items));
	struct buf password = { 0 };
	struct buf user = { 0 };

	for (size_t i = 0; i < count; i++)
		MUST(slice_find(items[i], ',') == items[i].len);
	MUST(count == 0 || http_sender_is_proxy(request));
	MUST(http_sender_host(request).len < HTTP_HEAD_MAX);
	if (http_sender_basic(request, &user, &password))
		MUST(slice_find(buf_slice(&user), ':') == user.len);
	else
		MUST(user.len == 0 && password.len == 0);
	buf_fini(&user);
	buf_fini(&password);
}

static void echo(void *owner, const struct http_request *request)
{
	struct http_exchange **session = owner;
	struct http_field field = { .name = SLICE_LIT("Echo") };
	struct buf *out = http_exchange_output(*session);
	size_t start = out->len;
	struct buf said = { 0 };
	unsigned lines = 0;
	struct slice say;

	read_sender(request);
	(void)http_request_field(request, "Say", &say);
	if (!percent_decode(say, &said))
		buf_clear(&said);
	field.value = buf_slice(&said);
	http_exchange_respond(*session, &(struct http_response){
						.status = 200,
						.fields = &field,
						.field_count = 1,
						.body = SLICE_LIT("."),
					});
	for (size_t i = start; i < out->len; i++)
		lines += out->data[i] == '\n' || out->data[i] == '\r';
	MUST(lines == 2 * 8);
	buf_fini(&said);
}

static void on_head(void *owner, const struct http_request *request)
{
	static const struct http_route routes[] = {
		{ "GET", "/echo", echo },
		{ 0 },
	};
	struct http_exchange **session = owner;

	http_route(*session, routes, owner, request);
}

static const struct http_exchange_ops http_ops = { .head = on_head };

static void run(struct slice in, size_t step, struct buf *out)
{
	struct http_exchange *session;
	struct clock_manual clock;

	clock_manual_init(&clock, 0, 0);
	session = http_exchange_new(&http_ops, &session, &clock.clock);
	while (in.len > 0 && http_exchange_wants_input(session)) {
		size_t taken =
			http_exchange_feed(session, slice_first(in, step));

		MUST(taken > 0);
		in = slice_from(in, taken);
	}
	clock_manual_advance(&clock, HTTP_IDLE_MS);
	MUST(http_exchange_tick(session) == UINT64_MAX);
	MUST(http_exchange_closing(session));
	buf_add_slice(out, buf_slice(http_exchange_output(session)));
	http_exchange_free(&session);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole = { 0 };
	struct buf split = { 0 };
	struct http_range range;

	(void)http_range_parse(slice_of(data, size), size, &range);
	MUST(range.offset <= size && range.len <= size - range.offset);
	run(slice_of(data, size), SIZE_MAX, &whole);
	run(slice_of(data, size), 1 + size % 7, &split);
	MUST(slice_eq(buf_slice(&whole), buf_slice(&split)));
	buf_fini(&whole);
	buf_fini(&split);
	return 0;
}

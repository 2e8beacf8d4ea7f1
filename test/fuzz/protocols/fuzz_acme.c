/*
 * An authority's responses, one a line: a digit for the class of its status,
 * and its body. They answer an order and an inquiry. Requests go only to
 * https:// URLs, and problems are printable.
 */
#include "base/digest.h"
#include "base/panic.h"
#include "base/text/printable.h"
#include "io/tls/tls_key.h"
#include "server/certificate/acme.h"

#define RESPONSES_MAX 64

static char directory[] = "https://ca.test/", a[] = "a", b[] = "b";
static char *names[] = { a, b };
static const struct settings_acme settings = { .directory = directory,
					       .names = { names, 2 } };

static bool is_printable(const struct buf *text)
{
	return printable_span(buf_slice(text)) == text->len &&
	       text->len <= ACME_PROBLEM_MAX;
}

static void run(struct acme_order *order, struct slice rest)
{
	struct slice line;

	for (int i = 0; i < RESPONSES_MAX && order->outcome == ACME_SEND &&
			(line = slice_cut(&rest, '\n')).len > 0;
	     i++) {
		const struct acme_response response = {
			.status = (line.data[0] & 7U) * 100,
			.why = "error",
			.body = slice_from(line, 1),
			.nonce = line.data[0] & 8 ? "" : "nonce",
			.location = directory,
			.retry_after_ms = line.data[0] & 64 ? 1000 : 0,
		};

		MUST(slice_has_prefix_nocase(buf_slice(&order->request.url),
					     SLICE_LIT("https://")));
		acme_order_feed(order, &response);
		if (order->outcome == ACME_INVALID_NAMES &&
		    order->invalid != acme_all_names(&settings))
			acme_order_omit(order);
	}
	MUST(is_printable(&order->problem) && is_printable(&order->refusal));
	MUST((order->outcome == ACME_FAILED) == (order->problem.len > 0));
	MUST((order->invalid != 0) == (order->refusal.len > 0));
	MUST(order->outcome != ACME_ADVISED ||
	     order->window_start_ms < order->window_end_ms);
	acme_order_fini(order);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct acme_order order;
	struct buf key = { 0 };

	io_tls_key_make(&key);
	acme_order_init(&order, &settings, buf_slice(&key), buf_slice(&key),
			"key.serial");
	run(&order, slice_of(data, size));
	acme_inquiry_init(&order, &settings, "key.serial");
	run(&order, slice_of(data, size));
	secret_fini(&key);
	return 0;
}

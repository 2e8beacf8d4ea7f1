/*
 * An authority's responses, one a line: a digit for the class of its status,
 * and its body. Requests go only to https:// URLs, and problems are printable.
 */
#include "base/digest.h"
#include "base/panic.h"
#include "base/text/printable.h"
#include "io/tls/tls_key.h"
#include "server/certificate/acme.h"

#define RESPONSES_MAX 64

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char name[] = "imap.example.test", directory[] = "https://ca.test/";
	char *names[] = { name };
	const struct settings_acme settings = { .directory = directory,
						.names = { names, 1 } };
	struct slice rest = slice_of(data, size), line;
	struct acme_order order;
	struct buf key = { 0 };

	io_tls_key_make(&key);
	acme_order_init(&order, &settings, buf_slice(&key), buf_slice(&key));
	for (int i = 0; i < RESPONSES_MAX && order.outcome == ACME_SEND &&
			(line = slice_cut(&rest, '\n')).len > 0;
	     i++) {
		const struct acme_response response = {
			.status = (line.data[0] & 7u) * 100,
			.why = "error",
			.body = slice_from(line, 1),
			.nonce = line.data[0] & 8 ? "" : "nonce",
			.location = directory,
		};

		MUST(slice_has_prefix_nocase(buf_slice(&order.request.url),
					     SLICE_LIT("https://")));
		acme_order_feed(&order, &response);
	}
	MUST(printable_span(buf_slice(&order.problem)) == order.problem.len);
	MUST((order.outcome == ACME_FAILED) == (order.problem.len > 0));
	acme_order_fini(&order);
	secret_fini(&key);
	return 0;
}

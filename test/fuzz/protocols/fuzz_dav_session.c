/*
 * Any bytes as DAV requests. Each XML response must be well-formed, also if the
 * same bytes are stored.
 *
 * Input that starts with a digit is a request line, a line feed and a body: the
 * framing is then added here, so that mutations reach the XML.
 */
#include "../../unit/dav/fake_port.h"
#include "base/panic.h"
#include "dav/xml.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_responses(struct slice out)
{
	struct buf body = { 0 };
	struct slice head;

	while (fake_take_response(&out, &head, &body)) {
		/* Without a length, the body of HTTP/1.0 follows unframed. */
		if (!slice_has_prefix(head, SLICE_LIT("HTTP/1.1 ")))
			break;
		if (fake_has(head, "\nContent-Type: application/xml") &&
		    body.len > 0 && body.len < XML_TAG_MAX)
			MUST(xml_is_element(buf_slice(&body)));
		buf_clear(&body);
	}
	buf_fini(&body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice in = slice_of(data, size);
	struct buf request = { 0 };
	struct buf line = { 0 };
	struct fake fake;

	fake_init(&fake);
	fake.schedules = size % 8 != 0;
	fake.bytes = slice_from(in, size > 24 ? size - 24 : 0);
	if (size > 0 && data[0] >= '0' && data[0] <= '9') {
		fake.good_asks = data[0] - (unsigned)'0';
		fake.err = data[0] < '5' ? (enum err)(size % 39) : ERR_NONE;
		buf_add_slice(&line, slice_from(slice_cut(&in, '\n'), 1));
		fake_request(buf_cstr(&line), "Depth: 1\r\n", in, &request);
		in = buf_slice(&request);
	}
	fake_feed(&fake, in, size % 2 ? SIZE_MAX : 1 + size % 61);
	if (!fake_has(in, "HEAD"))
		check_responses(buf_slice(&fake.out));
	fake_end(&fake);
	MUST(http_exchange_closing(fake.host.exchange));
	fake_fini(&fake);
	buf_fini(&request);
	buf_fini(&line);
	return 0;
}

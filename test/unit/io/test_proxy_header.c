/*
 * Headers of the PROXY protocol.
 */
#include <criterion/criterion.h>

#include "base/buf.h"
#include "io/net/proxy_header.h"

#define V2 "\r\n\r\n\0\r\nQUIT\n"
#define IPV4 "\xc0\0\2\7\x0a\0\0\1\x30\x39\3\xe1" /* 192.0.2.7:12345 */
#define ZEROS "\0\0\0\0\0\0\0\0\0\0"
#define SERVER6 ZEROS "\0\0\0\0\0\1\x30\x39\3\xe1"

/* Every proper prefix wants more, and what follows is not taken. */
static void expect(struct slice text, const char *client, bool tls)
{
	char shown[IO_ADDR_TEXT_MAX];
	struct proxy_header header;
	struct buf in = { 0 };

	for (size_t len = 0; len < text.len; len++)
		cr_assert_eq(
			proxy_header_parse(slice_first(text, len), &header),
			PROXY_HEADER_MORE, "%s after %zu", client, len);
	buf_add_slice(&in, text);
	buf_add_str(&in, "a NOOP\r\n");
	cr_assert_eq(proxy_header_parse(buf_slice(&in), &header),
		     PROXY_HEADER_DONE, "%s: %s", client, header.fault);
	io_addr_text(&header.client, shown);
	cr_assert_str_eq(shown, client);
	cr_assert_eq(header.len, text.len);
	cr_assert_eq(header.tls, tls);
	buf_fini(&in);
}

static void expect_fault(struct slice text, const char *part)
{
	struct proxy_header header;

	cr_assert_eq(proxy_header_parse(text, &header), PROXY_HEADER_BAD, "%s",
		     part);
	cr_assert(strstr(header.fault, part), "%s: %s", part, header.fault);
}

Test(proxy_header, version_1)
{
	expect(SLICE_LIT("PROXY TCP4 192.0.2.7 10.0.0.1 12345 993\r\n"),
	       "192.0.2.7:12345", false);
	expect(SLICE_LIT("PROXY TCP6 2001:DB8::7 ::1 65535 993\r\n"),
	       "[2001:db8::7]:65535", false);
	expect(SLICE_LIT("PROXY TCP6 ::ffff:192.0.2.7 ::1 1 993\r\n"),
	       "192.0.2.7:1", false);
	expect(SLICE_LIT("PROXY UNKNOWN\r\n"), "unknown", false);
	expect(SLICE_LIT("PROXY UNKNOWN ::1 ::1 1 2\r\n"), "unknown", false);
}

Test(proxy_header, faults_of_version_1)
{
	struct buf line = { 0 };

	expect_fault(SLICE_LIT("a LOGIN"), "does not begin");
	expect_fault(SLICE_LIT("\x16\3\1"), "begins with TLS");
	expect_fault(SLICE_LIT("PROXY UNKNOWN\n"), "CRLF");
	expect_fault(SLICE_LIT("PROXY UDP4 1.1.1.1 1.1.1.1 1 1\r\n"), "TCP4");
	expect_fault(SLICE_LIT("PROXY TCP4 ::1 ::1 1 1\r\n"), "source");
	expect_fault(SLICE_LIT("PROXY TCP4 010.0.0.1 1.1.1.1 1 1\r\n"),
		     "source");
	expect_fault(SLICE_LIT("PROXY TCP4 1.1.1.1 host 1 1\r\n"),
		     "destination");
	expect_fault(SLICE_LIT("PROXY TCP6 ::1 ::1 65536 1\r\n"), "port");
	expect_fault(SLICE_LIT("PROXY TCP6 ::1 ::1 1 1 1\r\n"), "port");
	buf_printf(&line, "%-105s\r\n", "PROXY UNKNOWN");
	expect(buf_slice(&line), "unknown", false);
	buf_clear(&line);
	buf_printf(&line, "%-106s\r", "PROXY UNKNOWN");
	expect_fault(buf_slice(&line), "longer");
	buf_fini(&line);
}

Test(proxy_header, version_2)
{
	expect(SLICE_LIT(V2 "\x21\x11\0\x0c" IPV4), "192.0.2.7:12345", false);
	expect(SLICE_LIT(V2 "\x21\x21\0\x24\x20\1\x0d\xb8" ZEROS
			    "\0\7" SERVER6),
	       "[2001:db8::7]:12345", false);
	expect(SLICE_LIT(V2 "\x21\x21\0\x24" ZEROS
			    "\xff\xff\xc0\0\2\7" SERVER6),
	       "192.0.2.7:12345", false);
	expect(SLICE_LIT(V2 "\x20\0\0\0"), "unknown", false);
	expect(SLICE_LIT(V2 "\x20\x11\0\x0c" IPV4), "unknown", false);
	expect(SLICE_LIT(V2 "\x21\x12\0\x0c" IPV4), "unknown", false);
}

Test(proxy_header, the_ssl_tlv_is_found_among_others)
{
	expect(SLICE_LIT(V2 "\x21\x11\0\x1c" IPV4 "\xea\0\2xy"
			    "\x20\0\5\1\0\0\0\1"
			    "\4\0\0"),
	       "192.0.2.7:12345", true);
	expect(SLICE_LIT(V2 "\x21\x11\0\x14" IPV4 "\x20\0\5\0\0\0\0\1"),
	       "192.0.2.7:12345", false);
}

Test(proxy_header, the_checksum_is_verified)
{
	struct slice good =
		SLICE_LIT(V2 "\x21\x11\0\x1b" IPV4 "\3\0\4\xe9\x86\x22\xd3"
			     "\x20\0\5\1\0\0\0\1");
	/* In the address, in the checksum, and in the TLV behind it. */
	static const size_t places[] = { 19, 32, 38 };
	struct buf changed = { 0 };

	expect(good, "192.0.2.7:12345", true);
	for (size_t i = 0; i < ARRAY_LEN(places); i++) {
		buf_clear(&changed);
		buf_add_slice(&changed, good);
		changed.data[places[i]] ^= 1;
		expect_fault(buf_slice(&changed), "CRC32C");
	}
	expect_fault(SLICE_LIT(V2 "\x21\x11\0\x10" IPV4 "\3\0\1x"), "CRC32C");
	buf_fini(&changed);
}

Test(proxy_header, faults_of_version_2)
{
	expect_fault(SLICE_LIT(V2 "\x11\x11\0\x0c"), "version");
	expect_fault(SLICE_LIT(V2 "\x22\x11\0\x0c"), "command");
	expect_fault(SLICE_LIT(V2 "\x21\x41\0\0"), "family");
	expect_fault(SLICE_LIT(V2 "\x21\x11\x0f\xf1"), "longer");
	expect_fault(SLICE_LIT(V2 "\x21\x21\0\x0c" IPV4), "addresses");
	expect_fault(SLICE_LIT(V2 "\x21\x11\0\x0e" IPV4 "\4\0"), "TLV");
	expect_fault(SLICE_LIT(V2 "\x21\x11\0\x0f" IPV4 "\4\0\1"), "TLV");
	expect_fault(SLICE_LIT(V2 "\x21\x11\0\x10" IPV4 "\x20\0\1\1"), "TLV");
}

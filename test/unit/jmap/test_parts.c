/*
 * Ids, routes, links and outgoing messages.
 */
#include <criterion/criterion.h>

#include "jmap/ids.h"
#include "jmap/links.h"
#include "jmap/outgoing.h"
#include "jmap/route.h"

#define HEX "0123456789abcdef0123456789abcdef01234567"

Test(ids, have_one_spelling)
{
	static const char *const numbers[] = {
		"", "M", "M01", "MA", "m1", "M1 ", "M10000000000000000"
	};
	static const char *const blobs[] = {
		"G" HEX "0",   "G" HEX "-",   "G" HEX "-0",
		"G" HEX "-01", "U0_" HEX,     "U100000000_" HEX,
		"M" HEX,       "G" HEX "--1", "G" HEX "-1-1-1-1-1-1-1-1-1",
	};
	struct jmap_blob_name name;
	uint64_t number;

	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		cr_expect_not(
			jmap_number_of('M', slice_str(numbers[i]), &number),
			"%s", numbers[i]);
	for (size_t i = 0; i < ARRAY_LEN(blobs); i++)
		cr_expect_not(jmap_blob_of(slice_str(blobs[i]), &name), "%s",
			      blobs[i]);
	cr_assert(jmap_blob_of(SLICE_LIT("Ua_" HEX "-2-10"), &name));
	cr_expect(name.group == 10 && name.depth == 2 && name.parts[1] == 10);
	cr_expect(jmap_state_of(SLICE_LIT("e-1f"), 0xe, &number) &&
		  number == 31);
	cr_expect_not(jmap_state_of(SLICE_LIT("f-1f"), 0xe, &number));
}

static struct jmap_route route_of(const char *line, struct arena *arena)
{
	const char *head =
		arena_printf(arena, "%s HTTP/1.1\r\nHost: h\r\n\r\n", line);
	struct http_request request;

	cr_assert_eq(http_request_parse(slice_str(head), &request), 0);
	return jmap_route_of(&request, arena);
}

Test(routes, name_an_endpoint_and_its_arguments)
{
	struct arena arena = { 0 };
	struct jmap_route route =
		route_of("GET /jmap/download/A1/G1/a%20/b?type=a%2Fb", &arena);

	cr_expect(route.endpoint == JMAP_DOWNLOAD && route.allows_method);
	cr_expect(slice_eq(route.blob, SLICE_LIT("G1")));
	cr_expect(slice_eq(route.name, SLICE_LIT("a /b")));
	cr_expect(slice_eq(route.type, SLICE_LIT("a/b")));
	cr_expect_eq(route_of("GET /.well-known/jmap", &arena).endpoint,
		     JMAP_SESSION);
	cr_expect_not(route_of("GET /jmap/api", &arena).allows_method);
	cr_expect_eq(route_of("POST /jmap/api/x", &arena).endpoint,
		     JMAP_NOWHERE);
	cr_expect_eq(route_of("POST /jmap/upload/", &arena).endpoint,
		     JMAP_NOWHERE);
	arena_fini(&arena);
}

static bool start_alike(const char *a, const char *b)
{
	struct buf left = { 0 }, right = { 0 };
	bool alike;

	jmap_links_add(slice_str(a), &left);
	jmap_links_add(slice_str(b), &right);
	cr_assert(left.len > 0 && right.len > 0);
	alike = memcmp(left.data, right.data, JMAP_LINK_SIZE) == 0;
	buf_fini(&left);
	buf_fini(&right);
	return alike;
}

Test(links, need_an_id_and_the_base_subject)
{
	const char *first = "Message-ID: <1@x>\r\nSubject: lunch\r\n\r\n";

	cr_expect(start_alike(first,
			      "Message-ID: <3@x>\r\nSubject: Re: lunch\r\n"
			      "References: <1@x> <2@x>\r\n\r\n"));
	cr_expect(start_alike(
		first, "In-Reply-To: <1@x>\r\nSubject: Fwd: lunch\r\n\r\n"));
	cr_expect_not(start_alike(
		first, "In-Reply-To: <1@x>\r\nSubject: Re: dinner\r\n\r\n"));
	cr_expect_not(start_alike(
		first, "Message-ID: <2@x>\r\nSubject: lunch\r\n\r\n"));
}

Test(outgoing, bcc_goes_only_from_the_header)
{
	struct buf out = { 0 };

	jmap_add_without_bcc(SLICE_LIT("BCC: a@x,\r\n b@x\r\nTo: c@x\r\n"
				       "Resent-Bcc: d@x\r\n\r\nBcc: e\r\n"),
			     &out);
	cr_expect_str_eq(buf_cstr(&out), "To: c@x\r\n\r\nBcc: e\r\n");
	buf_fini(&out);
}

Test(outgoing, refuses_what_programs_read_differently)
{
	cr_expect(jmap_header_is_plain(SLICE_LIT("A: b\r\n c\r\n\r\n\r")));
	cr_expect_not(jmap_header_is_plain(SLICE_LIT("A: b\rFrom: c\r\n\r\n")));
	cr_expect_not(jmap_header_is_plain(SLICE_LIT("A: b\r\nc\r\n\r\n")));
	cr_expect_not(jmap_header_is_plain(SLICE_LIT(" From: c\r\n\r\n")));
	cr_expect(jmap_is_mail_address(SLICE_LIT("a.b+c@x.org")));
	cr_expect_not(jmap_is_mail_address(SLICE_LIT("a@x>\r\nRSET")));
	cr_expect_not(jmap_is_mail_address(SLICE_LIT("a@b@x")));
	cr_expect_not(jmap_is_mail_address(SLICE_LIT("a")));
}

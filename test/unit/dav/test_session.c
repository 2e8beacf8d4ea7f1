/*
 * A DAV session with a fake port: framing, streaming, failures and ends.
 */
#include <criterion/criterion.h>

#include "dav/xml_write.h"
#include "fake_port.h"
#include "http/exchange.h"

#define HOME "/dav/calendars/user/john/"
#define CALENDAR HOME "Default/"
#define PUT "PUT " CALENDAR "0 HTTP/1.1\r\nHost: a\r\n"
#define LOGIN "Authorization: a\r\n"
#define CHUNKED PUT LOGIN "Transfer-Encoding: chunked\r\n\r\n"
#define ROOT(name, content) "<" name XML_PREFIXES ">" content "</" name ">"
#define DATA "<D:prop><D:getetag/><C:calendar-data/></D:prop>"
#define ACE(who, verb, what)                                \
	"<D:ace><D:principal>" who "</D:principal><D:" verb \
	"><D:privilege><D:" what "/></D:privilege></D:" verb "></D:ace>"
#define PRINCIPAL(path) "<D:href>/dav/principals/" path "</D:href>"

static struct fake fake;
static struct buf body;
static struct slice head;

static void setup(void)
{
	fake_init(&fake);
}

static void teardown(void)
{
	fake_fini(&fake);
	buf_fini(&body);
}

TestSuite(session, .init = setup, .fini = teardown);

static void feed(const char *text)
{
	buf_clear(&fake.out);
	fake_feed(&fake, slice_str(text), 1);
}

/* Returns the status; 0: the response is missing or incomplete. */
static unsigned ask(const char *line, const char *fields, const char *xml)
{
	struct buf request = { 0 };
	struct slice out;
	bool complete;

	buf_clear(&fake.out);
	buf_clear(&body);
	fake_request(line, fields, slice_str(xml), &request);
	fake_feed(&fake, buf_slice(&request), 4000);
	buf_fini(&request);
	out = buf_slice(&fake.out);
	complete = fake_take_response(&out, &head, &body);
	cr_assert_eq(complete, fake.status != 0);
	if (complete && fake_has(head, "application/xml"))
		cr_assert(xml_is_element(buf_slice(&body)), "%s",
			  buf_cstr(&body));
	return fake.status;
}

static size_t count(const char *part)
{
	size_t found = 0;

	for (size_t i = 0; i < body.len; i++)
		found += slice_has_prefix(slice_from(buf_slice(&body), i),
					  slice_str(part));
	return found;
}

static bool is_closing(void)
{
	return http_exchange_closing(fake.host.exchange);
}

/* ---- framing ---- */

Test(session, reads_chunks_after_100_continue)
{
	feed(PUT LOGIN "Expect: 100-continue\r\n"
		       "Transfer-Encoding: chunked\r\n\r\n");
	cr_assert_str_eq(buf_cstr(&fake.out), "HTTP/1.1 100 Continue\r\n\r\n");
	http_exchange_feed(fake.host.exchange,
			   SLICE_LIT("2;a=b\r\nab\r\nA\r\n0123456789"
				     "\r\n0\r\nTrailer: x\r\n\r\n"));
	cr_assert(slice_eq(
		container_of(fake.pending, struct dav_ask_put, ask)->data,
		SLICE_LIT("ab0123456789")));
	fake_settle(&fake);
	cr_assert(fake.status == 204 && !is_closing());
}

Test(session, refuses_framing_that_is_in_doubt)
{
	static const char *const requests[] = {
		PUT LOGIN "Content-Length: 1\r\nContent-Length: 1\r\n\r\na",
		PUT LOGIN "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n"
			  "\r\n0\r\n\r\n",
		PUT LOGIN "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
		CHUNKED "1\na\r\n0\r\n\r\n",
		CHUNKED "1\r\nab\r\n0\r\n\r\n",
		CHUNKED "-1\r\n",
		CHUNKED "10000000000000000\r\n",
		CHUNKED "A00001\r\n",
	};

	for (size_t i = 0; i < ARRAY_LEN(requests); i++) {
		feed(requests[i]);
		cr_assert(is_closing() && fake.asks == 0, "%zu", i);
		cr_assert(fake_has(buf_slice(&fake.out), "Connection: close"));
		fake_fini(&fake);
		fake_init(&fake);
	}
}

Test(session, skips_the_body_of_a_request_without_a_login)
{
	feed(PUT "Content-Length: 18\r\n\r\nGET / HTTP/1.0\r\n\r\n");
	cr_assert(fake.status == 401 && !is_closing());
	cr_assert_eq(ask("PUT " CALENDAR "0", "", "a"), 204);
	feed(PUT "Expect: 100-continue\r\nContent-Length: 18\r\n\r\n");
	cr_assert(fake.status == 401 && is_closing());
}

Test(session, a_trickle_does_not_keep_a_body_open)
{
	feed(PUT LOGIN "Content-Length: 100\r\n\r\n");
	clock_manual_advance(&fake.clock, HTTP_BODY_MS - 1);
	feed("a");
	cr_assert_eq(http_exchange_tick(fake.host.exchange), HTTP_BODY_MS);
	clock_manual_advance(&fake.clock, 1);
	http_exchange_tick(fake.host.exchange);
	cr_assert(fake.status == 408 && is_closing());
}

/* ---- listings ---- */

Test(session, streams_a_large_listing_in_little_memory)
{
	fake.count = 10000;
	cr_assert_eq(
		ask("REPORT " CALENDAR, "", ROOT("D:sync-collection", DATA)),
		207);
	cr_assert_eq(count("<D:response>"), 10000);
	cr_assert_eq(count("<D:sync-token>10000<"), 1);
	cr_assert_lt(fake.most_memory, body.len / 4);
	cr_assert_not(is_closing());
}

Test(session, streams_the_data_of_a_large_resource_in_chunks)
{
	static const char *const requests[][2] = {
		{ "REPORT " CALENDAR, ROOT("C:calendar-query", DATA) },
		{ "REPORT " CALENDAR, ROOT("D:sync-collection", DATA) },
		{ "REPORT " CALENDAR,
		  ROOT("C:calendar-multiget",
		       DATA "<D:href>0</D:href><D:href>1</D:href>") },
		{ "PROPFIND " CALENDAR "0", ROOT("D:propfind", DATA) },
	};
	/* Five bytes, so that a chunk ends at each place in the character. */
	const char *unit = "<\xf0\x9f\x93\x85";
	const size_t units = 200000;
	struct buf data = { 0 };

	for (size_t i = 0; i < units; i++)
		buf_add_str(&data, unit);
	fake.count = 2;
	fake.bytes = buf_slice(&data);
	for (size_t i = 0; i < ARRAY_LEN(requests); i++) {
		size_t resources = i < 3 ? 2 : 1;

		cr_assert_eq(ask(requests[i][0], "", requests[i][1]), 207);
		cr_assert_eq(count("&lt;\xf0\x9f\x93\x85"), resources * units);
		cr_assert_eq(count("\x85</C:calendar-data>"), resources);
		cr_assert_lt(fake.most_memory, data.len);
	}
	buf_fini(&data);
}

Test(session, streams_to_http_1_0_without_chunks)
{
	fake.count = 1000;
	feed("PROPFIND " CALENDAR " HTTP/1.0\r\n" LOGIN
	     "Connection: keep-alive\r\n\r\n");
	cr_assert(fake.status == 207 && is_closing());
	cr_assert(fake_has(buf_slice(&fake.out), "close\r\n\r\n<?xml"));
	cr_assert(slice_has_suffix(buf_slice(&fake.out),
				   SLICE_LIT("</D:multistatus>\n")));
}

Test(session, waits_until_the_output_is_sent)
{
	struct buf request = { 0 };

	fake.count = 10000;
	fake_request("PROPFIND " CALENDAR, "", SLICE_NONE, &request);
	http_exchange_feed(fake.host.exchange, buf_slice(&request));
	while (fake.pending)
		fake_answer(&fake);
	cr_assert_eq(fake.asks, 2);
	cr_assert_lt(http_exchange_output(fake.host.exchange)->len, 70000);
	buf_fini(&request);
}

Test(session, a_limit_truncates_a_sync_with_the_token_so_far)
{
	fake.count = 700;
	ask("REPORT " CALENDAR, "",
	    ROOT("D:sync-collection",
		 "<D:limit><D:nresults>600</D:nresults></D:limit>" DATA));
	cr_assert_eq(count("<D:getetag>"), 600);
	cr_assert(count(" 507 ") == 1 && count("<D:sync-token>600<") == 1);
}

Test(session, a_multiget_answers_each_href_as_it_was_written)
{
	struct buf xml = { 0 };

	fake.count = 1200;
	XML_ADD(&xml, "<C:calendar-multiget" XML_PREFIXES ">" DATA);
	for (unsigned i = 0; i < 1300; i++)
		buf_printf(&xml, "<D:href>%s%u</D:href>",
			   i % 700 ? "http://a" CALENDAR : "", i);
	XML_ADD(&xml, "<D:href>/&lt;</D:href><D:href>" HOME "jane~A/1</D:href>"
		      "</C:calendar-multiget>");
	cr_assert_eq(ask("REPORT " CALENDAR, "", buf_cstr(&xml)), 207);
	cr_assert(count("<D:getetag>") == 1201 && count(" 404 ") == 101);
	cr_assert(count(">700<") == 1 && count("a" CALENDAR "1199<") == 1);
	buf_fini(&xml);
}

Test(session, a_failure_in_a_listing_never_looks_like_its_end)
{
	fake.count = 10000;
	fake.err = ERR_TIMEOUT;
	fake.good_asks = 1;
	cr_assert_eq(ask("PROPFIND " CALENDAR, "Depth: 1\r\n", ""), 503);
	fake.good_asks = fake.asks + 5;
	cr_assert_eq(ask("PROPFIND " CALENDAR, "Depth: 1\r\n", ""), 0);
	cr_assert(is_closing() && count("</D:multistatus>") == 0);
}

Test(session, stored_bytes_cannot_break_the_xml)
{
	static const char *const texts[] = {
		"\x01\xff\xef\xbf\xbf]]>",
		"</D:displayname><a>",
		"<a:b/>",
		"&x;",
		"{a\"}b c",
		"{}1",
		"}",
		"<!--",
		"{" NS_XML "}a",
	};

	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		fake.bytes = slice_str(texts[i]);
		cr_assert_eq(ask("PROPFIND " HOME, "Depth: 1\r\n", ""), 207);
		cr_assert_eq(count(HOME "jane~Default/<"), 1);
		cr_assert_eq(ask("REPORT " CALENDAR, "",
				 ROOT("C:calendar-query", DATA)),
			     207);
	}
}

/* ---- writes ---- */

Test(session, an_unknown_outcome_gets_no_response)
{
	static const char *const requests[][3] = {
		{ "PUT " CALENDAR "0", "", "a" },
		{ "DELETE " CALENDAR "0", "", "" },
		{ "DELETE " CALENDAR, "", "" },
		{ "MKCOL " CALENDAR, "", "" },
		{ "MOVE " CALENDAR, "Destination: " HOME "B\r\n", "" },
		{ "COPY " CALENDAR "0", "Destination: " HOME "B/0\r\n", "" },
	};

	for (size_t i = 0; i < ARRAY_LEN(requests); i++) {
		fake.err = ERR_UNAVAILABLE;
		cr_assert_eq(
			ask(requests[i][0], requests[i][1], requests[i][2]),
			503);
		fake.err = ERR_LEADER_LOST;
		ask(requests[i][0], requests[i][1], requests[i][2]);
		cr_assert(fake.out.len == 0 && is_closing(), "%zu", i);
		fake_fini(&fake);
		fake_init(&fake);
	}
}

Test(session, an_end_waits_for_the_write_and_reports_it)
{
	http_exchange_feed(fake.host.exchange,
			   SLICE_LIT(PUT LOGIN "Content-Length: 1\r\n\r\na"));
	fake_end(&fake);
	cr_assert_not(is_closing());
	fake_settle(&fake);
	cr_assert(fake.status == 204 && is_closing());
}

Test(session, an_end_starts_no_write)
{
	struct buf request = { 0 };

	fake_request("ACL " CALENDAR, "", SLICE_LIT(ROOT("D:acl", "")),
		     &request);
	http_exchange_feed(fake.host.exchange, buf_slice(&request));
	fake_end(&fake);
	fake_settle(&fake);
	cr_assert(fake.status == 503 && fake.writes == 0 && is_closing());
	buf_fini(&request);
}

Test(session, a_shared_collection_is_not_deleted_or_moved_by_its_alias)
{
	cr_assert_eq(ask("MOVE " HOME "jane~A/",
			 "Destination: /dav/calendars/user/jane/B\r\n", ""),
		     403);
	cr_assert_eq(ask("MKCALENDAR " HOME "jane~A/", "", ""), 403);
	cr_assert_eq(ask("DELETE " CALENDAR "0", "If: ([\"a\"])\r\n", ""), 412);
	cr_assert_eq(fake.writes, 0);
	cr_assert_eq(ask("DELETE " HOME "jane~A/", "", ""), 204);
	cr_assert(fake.writes == 1 && fake.last_ask == DAV_ASK_LEAVE);
}

Test(session, privileges_become_mailbox_rights)
{
	cr_assert_eq(
		ask("ACL " CALENDAR, "",
		    ROOT("D:acl",
			 ACE(PRINCIPAL("user/bob"), "deny", "write") ACE(
				 PRINCIPAL("user/john"), "grant", "all")
				 ACE(PRINCIPAL("group/a"), "grant", "bind")
					 ACE("<D:authenticated/>", "grant",
					     "read") ACE(PRINCIPAL("group/a"),
							 "grant", "unbind"))),
		200);
	cr_assert_str_eq(buf_cstr(&fake.acl), "-bob=318 group:a=311 anyone=7 ");
	ask("ACL " CALENDAR, "",
	    ROOT("D:acl", ACE(PRINCIPAL("user/anyone"), "grant", "read")));
	cr_assert_eq(count("<D:recognized-principal/>"), 1);
	ask("ACL " CALENDAR, "",
	    ROOT("D:acl", ACE(PRINCIPAL("user/john"), "deny", "read")));
	cr_assert_eq(count("<D:no-protected-ace-conflict/>"), 1);
	cr_assert_eq(fake.writes, 1);
}

/* ---- the rest ---- */

Test(session, names_that_cannot_exist_do_not_reach_the_port)
{
	static const char *const paths[] = {
		"GET " CALENDAR "%2e%2e", "GET " CALENDAR "a%2Fb",
		"GET " CALENDAR "%00",    "GET " CALENDAR "%ff",
		"GET " CALENDAR "%",      "GET " CALENDAR "a/b",
		"GET " HOME "~a/",        "GET /dav/other",
	};

	for (size_t i = 0; i < ARRAY_LEN(paths); i++)
		cr_assert_eq(ask(paths[i], "", ""), 404, "%s", paths[i]);
	cr_assert_eq(fake.asks, 0);
}

Test(session, the_reports_of_webdav_acl_describe_principals)
{
	ask("REPORT " CALENDAR, "",
	    ROOT("D:expand-property",
		 "<D:property name='owner'><D:property name='displayname'/>"
		 "</D:property>"));
	cr_assert_eq(count("<D:displayname>john<"), 1);
	cr_assert_eq(ask("REPORT /", "",
			 ROOT("D:expand-property", "<D:property name='a b'/>")),
		     400);
	ask("REPORT " CALENDAR, "", ROOT("D:acl-principal-prop-set", ""));
	cr_assert_eq(count("/dav/principals/group/%3Ca%3E/"), 1);
	ask("REPORT /dav/principals/", "",
	    ROOT("D:principal-match", "<D:self/>"));
	cr_assert_eq(count("<D:response>"), 2);
	ask("PROPFIND " CALENDAR, "Depth: 0\r\n",
	    ROOT("D:propfind", "<D:propname/>"));
	cr_assert(count("<D:supported-privilege-set>") == 1 &&
		  count("text") == 0);
}

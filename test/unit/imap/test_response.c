/*
 * Responses as Dovecot and Cyrus send them, whole and byte by byte.
 */
#include "imap/response.h"

#include <criterion/criterion.h>

static struct arena arena;

static void teardown(void)
{
	arena_fini(&arena);
}

TestSuite(response, .fini = teardown);

static struct imap_response split(const char *text)
{
	struct imap_response response;

	cr_assert(imap_response_split(slice_str(text), &response), "%s", text);
	return response;
}

static void expect(struct slice got, const char *want)
{
	cr_assert(slice_eq(got, slice_str(want)), "'%.*s', not '%s'",
		  SLICE_FMT(got), want);
}

static void read_piece(struct imap_reader *reader, struct slice in,
		       struct buf *events)
{
	while (in.len > 0) {
		switch (imap_reader_next(reader, &in, 100)) {
		case IMAP_READ_MORE:
			break;
		case IMAP_READ_RESPONSE:
			buf_printf(events, "<%.*s>",
				   SLICE_FMT(reader->response.raw));
			break;
		case IMAP_READ_LITERAL:
			buf_printf(events, "#%d:", (int)reader->literal_size);
			break;
		case IMAP_READ_DATA:
			buf_add_slice(events, reader->data);
			break;
		case IMAP_READ_TOO_LONG:
			buf_add_str(events, "!long");
			return;
		case IMAP_READ_MALFORMED:
			buf_add_str(events, "!malformed");
			return;
		}
	}
}

/* The same events for every size of the pieces. */
static void expect_events(const char *stream, const char *want)
{
	for (size_t step = 1; step <= strlen(stream); step++) {
		struct imap_reader reader = { 0 };
		struct slice in = slice_str(stream);
		struct buf events = { 0 };

		while (in.len > 0 && !strchr(buf_cstr(&events), '!')) {
			struct slice piece = slice_first(in, step);

			read_piece(&reader, piece, &events);
			in = slice_from(in, piece.len);
		}
		expect(buf_slice(&events), want);
		buf_fini(&events);
		imap_reader_fini(&reader);
	}
}

Test(response, fetch_literals_are_streamed_and_others_kept)
{
	expect_events("* 1 FETCH (BODY[] {7}\r\na\r\n{1}\n X ~{0}\r\n)\r\n"
		      "* LIST () NIL {2}\r\nab\r\nA OK done\r\n",
		      "#7:a\r\n{1}\n#0:<* 1 FETCH (BODY[] {} X {})>"
		      "<* LIST () NIL {2}\r\nab><A OK done>");
}

Test(response, text_that_ends_like_a_literal_is_text)
{
	expect_events("A NO no mailbox x{5}\r\n* OK {3}\r\n+ {9}\r\nB OK\r\n",
		      "<A NO no mailbox x{5}><* OK {3}><+ {9}><B OK>");
}

Test(response, limit_and_nonsense)
{
	expect_events("* LIST () NIL {200}\r\n"
		      "0123456789012345678901234567890123456789"
		      "0123456789012345678901234567890123456789",
		      "!long");
	expect_events("HTTP/1.1 400 Bad Request\r\n", "!malformed");
}

Test(response, framer_knows_boundaries_and_the_head)
{
	struct slice in = SLICE_LIT("* 1 FETCH (BODY[] {2}\r\nab)\r\nA OK");
	struct imap_framer framer = { 0 };
	struct slice piece;

	cr_assert_eq(imap_framer_next(&framer, &in, &piece),
		     IMAP_FRAME_ANNOUNCE);
	cr_assert_eq(imap_framer_next(&framer, &in, &piece),
		     IMAP_FRAME_LITERAL);
	expect(piece, "ab");
	cr_assert_not(imap_framer_at_boundary(&framer));
	cr_assert_eq(imap_framer_next(&framer, &in, &piece), IMAP_FRAME_END);
	cr_assert(imap_framer_at_boundary(&framer));
	expect(imap_framer_head(&framer), "* 1 FETCH (BODY[] {2}");
	cr_assert_eq(imap_framer_next(&framer, &in, &piece), IMAP_FRAME_TEXT);
	cr_assert_not(imap_framer_at_boundary(&framer));
}

Test(response, codes)
{
	struct imap_response r = split("* OK [UIDNEXT 44] Predicted");
	struct slice words;
	uint64_t number;

	cr_assert(imap_response_code_number(&r, "UIDNEXT", 100, &number));
	cr_assert_eq(number, 44);
	expect(r.text, "Predicted");
	r = split("a1 ok [capability IMAP4rev1 QRESYNC] Logged in");
	cr_assert(r.kind == IMAP_RESPONSE_TAGGED && r.status == IMAP_OK);
	cr_assert(imap_response_capabilities(&r, &words));
	cr_assert(imap_words_have(words, "qresync"));
	cr_assert_not(imap_words_have(words, "IMAP4"));
}

Test(response, list_and_status)
{
	struct imap_response r = split(
		"* LIST (\\Noselect \\Sent \\X) \".\" \"a.&AOQ-\" (\"X\" (1))");
	struct imap_status_line values;
	struct imap_listed listed;
	struct imap_mailbox mailbox;

	cr_assert(imap_response_list(&r, &arena, false, &listed));
	expect(listed.mailbox.name, "a.\xc3\xa4");
	cr_assert(listed.separator == '.' &&
		  listed.attrs == IMAP_ATTR_NOSELECT &&
		  listed.special_use == IMAP_USE_SENT);
	r = split("* LIST () \"/\" two words");
	cr_assert_not(imap_response_list(&r, &arena, false, &listed));
	r = split("* STATUS inbox (X (1 \")\") UIDNEXT 7 APPENDLIMIT NIL)");
	cr_assert(imap_response_status(&r, &arena, false, &mailbox, &values));
	expect(mailbox.name, "INBOX");
	cr_assert(values.items == IMAP_STATUS_UIDNEXT && values.uidnext == 7);
}

Test(response, fetch)
{
	struct imap_response r =
		split("* 2 FETCH (BODY[HEADER.FIELDS (A B)] \"x\" FLAGS "
		      "(\\Seen \\Recent \\Odd $Junk) MODSEQ (9) INTERNALDATE "
		      "\" 1-Jan-1970 01:00:05 +0100\" BODY[] {} UID 4)");
	struct imap_fetched f;

	cr_assert(imap_response_fetch(&r, &arena, &f));
	cr_assert(f.uid == 4 && f.modseq == 9 && f.body == IMAP_BODY_STREAMED);
	cr_assert(f.date_unix_s == 5 && f.date_zone_min == 60);
	cr_assert(f.flags.flags == IMAP_FLAG_SEEN && f.flags.recent);
	cr_assert_eq(f.flags.keyword_count, 2);
	expect(f.flags.keywords[1], "$Junk");
	r = split("* 2 FETCH (UID 4 BODY[] {}");
	cr_assert(imap_response_fetch(&r, &arena, &f));
	cr_assert_eq(f.items, IMAP_FETCHED_UID | IMAP_FETCHED_BODY);
	r = split("* 2 FETCH (INTERNALDATE \"never\" BODY[] NIL)");
	cr_assert(imap_response_fetch(&r, &arena, &f));
	cr_assert(f.items == IMAP_FETCHED_BODY && f.body == IMAP_BODY_NIL);
	r = split("* 2 FETCH (UID 4");
	cr_assert_not(imap_response_fetch(&r, &arena, &f));
}

Test(response, acl_and_namespace)
{
	struct imap_response r = split("* ACL INBOX jo lrs9 \"-a b\" \"\"");
	const struct imap_space *spaces;
	struct imap_acl_data acl;
	size_t count;

	cr_assert(imap_response_acl(&r, &arena, false, &acl));
	cr_assert_eq(acl.count, 2);
	expect(acl.entries[0].rights, "lrs9");
	expect(acl.entries[1].identifier, "-a b");
	r = split("* NAMESPACE ((\"\" \"/\")(\"#mh/\" \"/\" \"X\" (\"Y\"))) "
		  "NIL ((\"Public.\" \".\"))");
	cr_assert(imap_response_namespace(&r, &arena, false, &spaces, &count));
	cr_assert_eq(count, 3);
	cr_assert(spaces[2].kind == IMAP_SPACE_SHARED &&
		  spaces[2].separator == '.');
	expect(spaces[2].prefix.name, "Public.");
}

Test(response, sets)
{
	struct imap_response r = split("* VANISHED (EARLIER) 1:3,7");
	struct uidset set = { 0 };
	bool earlier;

	cr_assert(imap_response_vanished(&r, &earlier, &set));
	cr_assert(earlier && uidset_size(&set) == 4);
	r = split("* SEARCH 5 2 (MODSEQ 9)");
	cr_assert(imap_response_search(&r, &arena, &set));
	cr_assert(uidset_size(&set) == 2 && uidset_has(&set, 5));
	r = split("* ESEARCH (TAG \"a\") UID COUNT 3 ALL 4:6");
	cr_assert(imap_response_search(&r, &arena, &set));
	cr_assert(uidset_size(&set) == 3 && uidset_has(&set, 6));
	uidset_fini(&set);
}

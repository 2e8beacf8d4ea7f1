/*
 * Messages to Email objects.
 */
#include "expect.h"
#include "jmap/message/parts.h"

#define EXPECT(message, args, email) \
	expect_email(SLICE_LIT(message), args, email)

#define EXPECT_PROPERTY(message, name, value) \
	EXPECT(message, "{'properties':['" name "']}", "{'" name "':" value "}")

#define EXPECT_FORM(raw, form, value) \
	EXPECT_PROPERTY("X:" raw "\r\n\r\n", "header:x:as" form, value)

#define MULTI(subtype, b) \
	"Content-Type: multipart/" subtype "; boundary=" b "\n\n--" b "\n"
#define LEAF(type, b) "Content-Type: " type "\n\nx\n--" b "\n"

Test(jmap_wants, invalid_arguments_are_refused)
{
	static const char *const cases[] = {
		"{'properties':['nope']}",
		"{'properties':'id'}",
		"{'properties':[1]}",
		"{'properties':['header:']}",
		"{'properties':['header::all']}",
		"{'properties':['header:X:']}",
		"{'properties':['header:a b']}",
		"{'properties':['header:From:asDate']}",
		"{'properties':['header:Received:asDate']}",
		"{'properties':['header:X:all:asRaw']}",
		"{'bodyProperties':['subject']}",
		"{'fetchAllBodyValues':1}",
		"{'maxBodyValueBytes':-1}",
		"{'maxBodyValueBytes':'1'}",
	};
	struct arena arena = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_t *args = parse_json(cases[i]);
		const char *why = NULL;

		cr_assert_null(jmap_wants_parse(args, false, &arena, &why),
			       "%s", cases[i]);
		cr_assert(why);
		json_decref(args);
	}
	arena_fini(&arena);
}

Test(jmap_wants, defaults_differ_between_get_and_parse)
{
	struct arena arena = { 0 };
	json_t *none = parse_json("{'properties':null}");
	json_t *size = parse_json("{'properties':['size']}");
	const char *why;
	struct jmap_wants *wants = jmap_wants_parse(none, false, &arena, &why);

	cr_assert(jmap_wants_has(wants, "size") && jmap_wants_message(wants));
	cr_assert_not(jmap_wants_has(wants, "headers"));
	wants = jmap_wants_parse(none, true, &arena, &why);
	cr_assert_not(jmap_wants_has(wants, "size"));
	wants = jmap_wants_parse(size, false, &arena, &why);
	cr_assert(jmap_wants_has(wants, "id") && !jmap_wants_message(wants));
	json_decref(none);
	json_decref(size);
	arena_fini(&arena);
}

Test(jmap_reading, the_last_field_counts)
{
	EXPECT("Subject: a\nFrom: f@x\nsubject: b\nTo:\n\n",
	       "{'properties':['subject','sender','to','header:SUBJECT:all',"
	       "'header:No:all']}",
	       "{'subject':'b','sender':null,'to':[],"
	       "'header:SUBJECT:all':[' a',' b'],'header:No:all':[]}");
	EXPECT_PROPERTY("a: 1\r\nB:2\r\n\r\n", "headers",
			"[{'name':'a','value':' 1'},{'name':'B','value':'2'}]");
}

Test(jmap_reading, raw_and_text)
{
	EXPECT_FORM(" a\r\n b\0\xff", "Raw", "' a\\r\\n b\\ufffd'");
	EXPECT_FORM("\xef\xbf\xbf", "Raw", "'\\ufffd'");
	EXPECT_FORM("  a\r\n\tb ", "Text", "'a\\tb '");
	EXPECT_FORM(" =?utf-8?q?e=CC?=\r\n =?utf-8?q?=81=00=0A?= x", "Text",
		    "'\\u00e9 x'");
	EXPECT_FORM(" a=?utf-8?q?b?=", "Text", "'a=?utf-8?q?b?='");
	EXPECT_FORM(" =?nope?q?b?=", "Text", "'=?nope?q?b?='");
}

Test(jmap_reading, addresses)
{
	EXPECT_FORM(" \" A \" <a@x>, G: b@x (B), \"c d\"@x;, e", "Addresses",
		    "[{'name':'A','email':'a@x'},{'name':'B','email':'b@x'},"
		    "{'name':null,'email':'\\'c d\\'@x'},"
		    "{'name':null,'email':'e'}]");
	EXPECT_FORM(" a@x, =?utf-8?q?G?= :;, b@x", "GroupedAddresses",
		    "[{'name':null,'addresses':[{'name':null,'email':'a@x'}]},"
		    "{'name':'G','addresses':[]},"
		    "{'name':null,'addresses':[{'name':null,'email':'b@x'}]}]");
}

Test(jmap_reading, ids_dates_and_urls)
{
	EXPECT_FORM(" <a@x> (<no>) \"<no>\" <b (c) @x>", "MessageIds",
		    "['a@x','b@x']");
	EXPECT_FORM(" a@x", "MessageIds", "null");
	EXPECT_FORM(" 3 Feb 1969 23:32 -0330", "Date",
		    "'1969-02-03T23:32:00-03:30'");
	EXPECT_FORM(" soon", "Date", "null");
	EXPECT_FORM(" <http://x/(a)> (c),\r\n <mailto:\r\n b>", "URLs",
		    "['http://x/(a)','mailto:b']");
	EXPECT_FORM(" NO (closed)", "URLs", "null");
}

/* The example of RFC 8621 section 4.1.4. */
Test(jmap_reading, parts_are_sorted_into_lists)
{
	/* clang-format off */
	EXPECT(MULTI("mixed", "a") LEAF("text/plain", "a")
	       MULTI("mixed", "b") MULTI("alternative", "c") MULTI("mixed", "d")
	       LEAF("text/plain", "d") LEAF("image/jpeg", "d")
	       LEAF("text/plain", "c")
	       MULTI("related", "e") LEAF("text/html", "e")
	       LEAF("image/jpeg", "b")
	       "Content-Disposition: attachment\n" LEAF("image/jpeg", "b")
	       LEAF("application/x-excel", "b") LEAF("message/rfc822", "a")
	       LEAF("text/plain", "a--"),
	       "{'properties':['textBody','htmlBody','attachments'],"
	       "'bodyProperties':['partId']}",
	       "{'textBody':[{'partId':'1'},{'partId':'2'},{'partId':'3'},"
	       "{'partId':'4'},{'partId':'10'}],"
	       "'htmlBody':[{'partId':'1'},{'partId':'5'},{'partId':'10'}],"
	       "'attachments':[{'partId':'3'},{'partId':'6'},{'partId':'7'},"
	       "{'partId':'8'},{'partId':'9'}]}");
	EXPECT(MULTI("alternative", "a") LEAF("text/html", "a--"),
	       "{'properties':['textBody'],'bodyProperties':['type']}",
	       "{'textBody':[{'type':'text/html'}]}");
	EXPECT_PROPERTY(MULTI("related", "a") LEAF("text/html", "a")
			"Content-ID: <i>\n" LEAF("image/png", "a--"),
			"hasAttachment", "false");
	EXPECT_PROPERTY(MULTI("mixed", "a") LEAF("text/html", "a")
			LEAF("application/pdf", "a--"),
			"hasAttachment", "true");
	/* clang-format on */
}

Test(jmap_reading, part_properties)
{
	EXPECT("Content-Type: Image/PNG; name=no\n"
	       "Content-Disposition: INLINE; filename*=iso-8859-1''%e9\n"
	       "Content-ID: (c) <i@x>\nContent-Language: en, de\n"
	       "Content-Location: http://x/\n y\n"
	       "Content-Transfer-Encoding: base64\n\nYW\nJjZA\n",
	       "{'properties':['bodyStructure']}",
	       "{'bodyStructure':{'partId':'1','blobId':'B-1','size':4,"
	       "'name':'\\u00e9','type':'image/png','charset':null,"
	       "'disposition':'inline','cid':'i@x','language':['en','de'],"
	       "'location':'http://x/y'}}");
}

#define EXPECT_VALUE(message, max, value, problem, truncated)               \
	EXPECT(message,                                                     \
	       "{'properties':['bodyValues'],'fetchTextBodyValues':true,"   \
	       "'maxBodyValueBytes':" #max "}",                             \
	       "{'bodyValues':{'1':{'value':'" value "',"                   \
	       "'isEncodingProblem':" #problem ",'isTruncated':" #truncated \
	       "}}}")

#define UTF8 "Content-Type: text/plain; charset=utf-8\n\n"
#define HTML "Content-Type: text/html\n\n"

Test(jmap_reading, body_values)
{
	EXPECT_VALUE("\na\r\nb\r", 0, "a\\nb\\r", false, false);
	EXPECT_VALUE(UTF8 "\xef\xbf\xbd", 0, "\\ufffd", false, false);
	EXPECT_VALUE(UTF8 "a\xc3", 0, "a\\ufffd", true, false);
	EXPECT_VALUE("Content-Type: text/plain; charset=zz\n\na", 0, "a", true,
		     false);
	EXPECT_VALUE("Content-Transfer-Encoding: no\n\na", 0, "a", true, false);
	EXPECT_VALUE(UTF8 "a\xc3\xa9", 2, "a", false, true);
	EXPECT_VALUE(UTF8 "a\xc3\xa9", 3, "a\\u00e9", false, false);
	EXPECT_VALUE(HTML "<b>x<a t='>'>y", 12, "<b>x", false, true);
	EXPECT_VALUE(HTML "<b>1 < 2", 7, "<b>1 < ", false, true);
	EXPECT_VALUE(HTML "<b>x", 3, "<b>", false, true);
}

static uint64_t bytes_read(const struct mime_part *root, const char *text)
{
	struct arena arena = { 0 };
	json_t *args = parse_json(text);
	const char *why;
	struct jmap_reading *reading =
		jmap_reading_new(jmap_wants_parse(args, false, &arena, &why),
				 root, SLICE_LIT("B"), SIZE_MAX);
	uint64_t total = 0;

	for (size_t i = 0; i < jmap_reading_count(reading); i++)
		total += jmap_reading_range(reading, i).len;
	jmap_reading_free(&reading);
	json_decref(args);
	arena_fini(&arena);
	return total;
}

Test(jmap_reading, large_parts_are_counted_and_not_held)
{
	struct arena arena = { 0 };
	struct buf text = { 0 };
	json_t *args = parse_json("{'properties':['attachments'],"
				  "'bodyProperties':['size']}");
	const struct mime_part *root;

	buf_add_str(&text, MULTI("mixed", "a") "\nhi\n--a\n");
	buf_add_str(&text, "Content-Type: text/csv\n"
			   "Content-Transfer-Encoding: base64\n\n");
	for (int i = 0; i < 20000; i++)
		buf_add_str(&text, "YWJj\n");
	root = mime_parse(buf_slice(&text), &arena);
	cr_assert_eq(jmap_part_find(root, 2), root->child->next);
	cr_assert(!jmap_part_find(root, 0) && !jmap_part_find(root, 3));
	cr_assert_eq(bytes_read(root, "{'properties':['hasAttachment']}"), 0);
	cr_assert_eq(bytes_read(root, "{'properties':['to','preview']}"),
		     root->body_begin + 2);
	cr_assert_lt(bytes_read(root, "{'properties':['bodyValues'],"
				      "'fetchAllBodyValues':true,"
				      "'maxBodyValueBytes':10}"),
		     2000);
	expect_json(convert_read(buf_slice(&text), args, SIZE_MAX, 100),
		    "{'attachments':[{'size':60000}]}");
	cr_assert_null(convert_read(buf_slice(&text), args, SIZE_MAX, 10));
	json_decref(args);
	args = convert_all_args();
	cr_assert_null(convert_read(buf_slice(&text), args, SIZE_MAX, 10000));
	json_decref(args);
	buf_fini(&text);
	arena_fini(&arena);
}

Test(jmap_reading, the_preview_can_be_in_an_attached_message)
{
	EXPECT("Content-Type: message/rfc822\n\nSubject: s\n\nhello",
	       "{'properties':['preview','subject']}",
	       "{'preview':'hello','subject':null}");
}

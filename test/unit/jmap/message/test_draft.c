/*
 * Email objects to messages, checked by reading them back.
 */
#include "base/text/unicode.h"
#include "expect.h"
#include "jmap/message/compose.h"
#include "mail/header.h"

#define VALUES "'bodyValues':{'t':{'value':'text'},'h':{'value':'<p>'}}"

static void write_draft(const char *text, struct buf *out)
{
	json_t *create = parse_json(text);
	json_t *invalid = json_array();
	bool written = convert_write(create, invalid, out);

	expect_json(invalid, "[]");
	cr_assert(written);
	cr_assert(mail_lines_fit(buf_slice(out)));
	cr_assert(slice_has_suffix(buf_slice(out), SLICE_LIT("\r\n")));
	json_decref(create);
}

static void expect_draft(const char *create, const char *args,
			 const char *email)
{
	struct buf out = { 0 };

	write_draft(create, &out);
	cr_assert(ascii_only(buf_slice(&out)));
	expect_email(buf_slice(&out), args, email);
	buf_fini(&out);
}

static void expect_same(const char *name, const char *value)
{
	struct arena arena = { 0 };
	const char *email = arena_printf(&arena, "{'%s':%s}", name, value);

	expect_draft(email, arena_printf(&arena, "{'properties':['%s']}", name),
		     email);
	arena_fini(&arena);
}

static void expect_invalid(const char *text, const char *paths)
{
	json_t *create = parse_json(text);
	json_t *invalid = json_array();
	struct buf out = { 0 };

	cr_assert_not(convert_write(create, invalid, &out), "%s", text);
	expect_json(invalid, paths);
	json_decref(create);
}

Test(jmap_draft, an_empty_draft_gets_the_required_fields)
{
	expect_draft("{'keywords':1,'to':[],'cc':null,'messageId':null}",
		     "{'properties':['sentAt','messageId','to',"
		     "'header:MIME-Version']}",
		     "{'sentAt':'2001-09-09T01:46:40Z','to':null,'messageId':"
		     "['00000000000000000000000000000000@example.org'],"
		     "'header:MIME-Version':' 1.0'}");
}

Test(jmap_draft, fields_read_back)
{
	expect_same("subject", "''");
	expect_same("subject", "' a  b '");
	expect_same("subject", "'=?utf-8?q?a?= \\u00e9'");
	expect_same("sentAt", "'2020-02-29T01:02:03-04:30'");
	expect_same("references", "['a@x','b@x']");
	expect_same("header:X:all", "[' a\\r\\n b','']");
	expect_same("header:List-Post:asURLs", "['mailto:a@x','http://x/']");
	expect_same("from", "[{'name':'A, \\u00e9','email':'a@[1.2.3.4]'},"
			    "{'name':null,'email':'unfinished@'}]");
	expect_same("header:To:asGroupedAddresses",
		    "[{'name':'\\u00e9','addresses':[]},"
		    "{'name':null,'addresses':[{'name':null,'email':'a@x'}]}]");
	expect_draft("{'header:From':'\\u00e9 <a@x>'}",
		     "{'properties':['from']}",
		     "{'from':[{'name':'\\u00e9','email':'a@x'}]}");
	expect_same("header:X:asText", "'a\\tb '");
}

Test(jmap_draft, long_values_are_folded)
{
	struct arena arena = { 0 };
	struct buf words = { 0 };

	for (int i = 0; i < 500; i++)
		buf_add_str(&words, "ab  ");
	expect_same("subject", arena_printf(&arena, "'%s'", buf_cstr(&words)));
	expect_same("subject", arena_printf(&arena, "'%02000d'", 0));
	expect_same("to", arena_printf(&arena,
				       "[{'name':'%02000d','email':'a'}]", 0));
	expect_invalid(arena_printf(&arena, "{'header:X':'%02000d'}", 0),
		       "['header:X']");
	expect_draft(arena_printf(&arena,
				  "{'attachments':[{'blobId':'b',"
				  "'name':'\\u00e9%0800d'}]}",
				  0),
		     "{'properties':['attachments'],'bodyProperties':['name']}",
		     arena_printf(&arena,
				  "{'attachments':[{'name':'\\u00e9%0800d'}]}",
				  0));
	buf_fini(&words);
	arena_fini(&arena);
}

Test(jmap_draft, text_cannot_add_a_field_or_a_part)
{
	expect_draft("{'subject':'a\\r\\nBcc: x',"
		     "'to':[{'name':'\\'\\nBcc: y','email':'a>, <b@x'}]}",
		     "{'properties':['subject','to','bcc']}",
		     "{'subject':'a  Bcc: x','bcc':null,"
		     "'to':[{'name':'\\' Bcc: y','email':'\\'a>, <b\\'@x'}]}");
	expect_invalid("{'header:X':'a\\r\\nBcc: x','header:Y':'a\\n b',"
		       "'header:Z':'a\\r\\n ','header:--a':'b',"
		       "'to':[{'email':'a\\n'}],'messageId':['a> <b']}",
		       "['header:X','header:Y','header:Z','header:--a','to',"
		       "'messageId']");
	expect_draft("{'textBody':[{'partId':'t'}],'htmlBody':[{'partId':'t'}],"
		     "'bodyValues':{'t':{'value':"
		     "'--=_0.00000000000000000000000000000000.0000\\n'}}}",
		     "{'properties':['textBody'],'bodyProperties':['size']}",
		     "{'textBody':[{'size':45}]}");
}

Test(jmap_draft, lists_become_a_tree)
{
	expect_draft(
		"{'textBody':[{'partId':'t'}],'htmlBody':[{'partId':'h'}],"
		"'attachments':[{'blobId':'b'},"
		"{'blobId':'i','type':'image/png','cid':'c'}]," VALUES "}",
		"{'properties':['bodyStructure'],'bodyProperties':['type']}",
		"{'bodyStructure':{'type':'multipart/mixed','subParts':["
		"{'type':'multipart/alternative','subParts':["
		"{'type':'text/plain'},{'type':'multipart/related','subParts':["
		"{'type':'text/html'},{'type':'image/png'}]}]},"
		"{'type':'application/octet-stream'}]}}");
}

Test(jmap_draft, part_properties_read_back)
{
	expect_draft("{'attachments':[{'blobId':'a\\nb','type':'text/csv',"
		     "'charset':'latin1','name':'a \\'b','cid':'c(1)','size':9,"
		     "'language':['en','de'],'location':'http://x/'}]}",
		     "{'properties':['attachments']}",
		     "{'attachments':[{'partId':'1','blobId':'B-1','size':3,"
		     "'type':'text/csv','charset':'latin1','name':'a \\'b',"
		     "'cid':'c(1)','language':['en','de'],"
		     "'location':'http://x/','disposition':'attachment'}]}");
	expect_draft("{'bodyStructure':{'partId':'t','header:Content-Type':"
		     "' text/calendar; charset=utf-7; method=REPLY'}," VALUES
		     "}",
		     "{'properties':['header:Content-Type:asText']}",
		     "{'header:Content-Type:asText':"
		     "'text/calendar; charset=us-ascii; method=\\'REPLY\\''}");
}

Test(jmap_draft, body_values_read_back)
{
	static const char *const values[] = {
		"",
		"a\\n",
		"no line end ",
		"a \\n=41\\rb \\u00e9 and so on\\n",
		"\\u65e5\\u672c\\n",
	};
	struct arena arena = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(values); i++)
		expect_draft(arena_printf(&arena,
					  "{'textBody':[{'partId':'t'}],"
					  "'bodyValues':{'t':{'value':'%s'}}}",
					  values[i]),
			     "{'properties':['bodyValues'],"
			     "'fetchAllBodyValues':true}",
			     arena_printf(&arena,
					  "{'bodyValues':{'1':{'value':'%s',"
					  "'isTruncated':false,"
					  "'isEncodingProblem':false}}}",
					  values[i]));
	arena_fini(&arena);
}

Test(jmap_draft, an_attached_message_is_not_encoded)
{
	struct buf out = { 0 };

	write_draft("{'attachments':[{'type':'message/rfc822',"
		    "'blobId':'A: b\\n\\n\\u00e9\\n'}]}",
		    &out);
	cr_assert(strstr(buf_cstr(&out), "A: b\r\n\r\n\xc3\xa9\r\n"));
	expect_email(buf_slice(&out),
		     "{'properties':['header:Content-Transfer-Encoding']}",
		     "{'header:Content-Transfer-Encoding':' 8bit'}");
	buf_fini(&out);
	expect_draft("{'attachments':[{'type':'message/rfc822',"
		     "'blobId':'a\\rb'}]}",
		     "{'properties':['attachments'],'bodyProperties':['type']}",
		     "{'attachments':[{'type':'application/octet-stream'}]}");
}

Test(jmap_draft, the_rules_for_an_email_are_enforced)
{
	expect_invalid("{'headers':[],'id':'a','preview':'','nope':1}",
		       "['headers','id','preview','nope']");
	expect_invalid("{'subject':'a','header:SUBJECT':'b'}",
		       "['header:SUBJECT']");
	expect_invalid("{'header:To:asText':'a','header:Content-X':'b'}",
		       "['header:To:asText','header:Content-X']");
	expect_invalid("{'header:X':['a'],'header:Y:all':'a','sentAt':'now'}",
		       "['header:X','header:Y:all','sentAt']");
	expect_invalid("{'bodyStructure':{'blobId':'b'},'attachments':[]}",
		       "['attachments']");
	expect_invalid("{'textBody':[],'htmlBody':[{'blobId':'b',"
		       "'type':'text/plain'}]}",
		       "['textBody','htmlBody/0/type']");
	expect_invalid("{'bodyValues':{'t':{'value':'','isTruncated':true}}}",
		       "['bodyValues/t/isTruncated']");
}

#define EXPECT_BAD_PART(part, path)                                        \
	expect_invalid("{'subject':'s','bodyStructure':{" part "}," VALUES \
		       "}",                                                \
		       "['bodyStructure/" path "']")

Test(jmap_draft, the_rules_for_a_part_are_enforced)
{
	EXPECT_BAD_PART("'partId':'no'", "partId");
	EXPECT_BAD_PART("'partId':'t','size':4", "size");
	EXPECT_BAD_PART("'partId':'t','charset':'utf-8'", "charset");
	EXPECT_BAD_PART("'partId':'t','headers':[]", "headers");
	EXPECT_BAD_PART("'partId':'t','header:Subject':'a'", "header:Subject");
	EXPECT_BAD_PART("'partId':'t','header:Content-Transfer-Encoding':'a'",
			"header:Content-Transfer-Encoding");
	EXPECT_BAD_PART("'partId':'t','cid':'a','header:Content-Id':'b'",
			"cid");
	EXPECT_BAD_PART("'partId':'t','type':'multipart/mixed'", "type");
	EXPECT_BAD_PART("'type':'multipart/mixed'", "subParts");
	EXPECT_BAD_PART("'subParts':[1]", "subParts/0");
	expect_invalid("{'attachments':[{'partId':'t','blobId':'b'}]}",
		       "['attachments/0/partId','attachments/0/blobId']");
}

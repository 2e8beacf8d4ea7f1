/*
 * The XML parser's limits, and what the writer makes of a tree.
 */
#include <criterion/criterion.h>

#include "dav/xml_write.h"

/* Feeds `start` and then `piece` repeatedly; returns after how many bytes. */
static size_t refused_after(const char *start, const char *piece)
{
	struct arena arena = { 0 };
	struct xml_parser *parser = xml_parser_new(&arena);
	bool accepted = xml_parser_feed(parser, slice_str(start));
	size_t bytes = 0;

	for (; accepted && bytes < XML_BODY_MAX; bytes += strlen(piece))
		accepted = xml_parser_feed(parser, slice_str(piece));
	cr_assert_lt(arena_used(&arena), XML_TREE_MAX + 4096);
	xml_parser_free(&parser);
	arena_fini(&arena);
	return bytes;
}

Test(xml, refuses_costly_documents_early, .init = xml_init)
{
	cr_assert_lt(refused_after("<!DOCTYPE a [", "<!ENTITY b 'c'>"), 100);
	cr_assert_lt(refused_after("", "<a>"), 3 * XML_DEPTH_MAX + 10);
	cr_assert_leq(refused_after("<a", " b=''"), XML_TAG_MAX + 5);
	cr_assert_leq(refused_after("<a><!--", "comment"), XML_TAG_MAX + 7);
	cr_assert_lt(refused_after("<a>", "<b/><b/><b/><b/>"),
		     XML_BODY_MAX / 4);
}

Test(xml, refuses_malformed_documents, .init = xml_init)
{
	static const char *const texts[] = {
		"",
		"<a>",
		"<a/><b/>",
		"<a:b/>",
		"<a>&b;</a>",
		"<a>\xff</a>",
		"<a xmlns:b=''/>",
		"<xml:a/>",
		"<!DOCTYPE a SYSTEM 'b'><a/>",
	};

	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		cr_assert_not(xml_is_element(slice_str(texts[i])), "%s",
			      texts[i]);
	cr_assert(xml_is_element(SLICE_LIT("\xff\xfe<\0a\0/\0>\0")));
}

Test(xml, content_keeps_namespaces_attributes_and_text, .init = xml_init)
{
	struct arena arena = { 0 };
	struct xml_parser *parser = xml_parser_new(&arena);
	struct buf out = { 0 };

	cr_assert(xml_parser_feed(
		parser,
		SLICE_LIT("<a xmlns:n='urn:n'>1&#13;<n:b n:c='&amp;#38;\"' "
			  "xml:lang='en'><d/></n:b><![CDATA[<]]></a>")));
	xml_add_content(xml_parser_end(parser), 1000, &out);
	cr_assert_str_eq(buf_cstr(&out),
			 "1&#13;<b xmlns=\"urn:n\" xmlns:a1=\"urn:n\" "
			 "a1:c=\"&amp;#38;&quot;\" xml:lang=\"en\">"
			 "<d xmlns=\"\"></d></b>&lt;");
	buf_fini(&out);
	xml_parser_free(&parser);
	arena_fini(&arena);
}

/*
 * Search snippets.
 */
#include <criterion/criterion.h>

#include "jmap/message/snippet.h"
#include "mail/preview.h"

static void expect(const char *text, const char *term, size_t max,
		   const char *marked)
{
	struct slice terms[] = { SLICE_NONE, slice_str(term), SLICE_LIT("zz") };
	struct buf out = { 0 };

	cr_assert_eq(jmap_snippet_mark(slice_str(text), terms, ARRAY_LEN(terms),
				       max, &out),
		     *marked != 0);
	cr_assert_str_eq(buf_cstr(&out), marked);
	buf_fini(&out);
}

Test(jmap_snippet, terms_are_marked_in_any_case)
{
	expect("<a> & A", "a", 0,
	       "&lt;<mark>a</mark>&gt; &amp; <mark>A</mark>");
	expect("a & b", "amp", 0, "");
	expect("", "a", 0, "");
	expect("azzb", "az", 0, "<mark>azz</mark>b");
	/* The lower case of U+023A is one byte longer. */
	expect("\xc8\xba \xc3\x89!", "\xc3\xa9", 0,
	       "\xc8\xba <mark>\xc3\x89</mark>!");
}

Test(jmap_snippet, a_section_fits_with_its_markup)
{
	expect("one two three four\r\n five six seven eight nine", "four five",
	       32, "three <mark>four five</mark> six");
	expect("&&&&abcdefgh", "abcdefgh", 16, "<mark>abc</mark>");
	expect("a\xc3\xa9", "a", 15, "<mark>a</mark>");
}

Test(jmap_snippet, the_text_of_html_has_no_tags)
{
	struct slice message = SLICE_LIT(
		"Content-Type: text/html; charset=latin1\n\n<style>x</style>"
		"<p>\xe9 &amp;</p><blockquote>quoted</blockquote>");
	struct arena arena = { 0 };
	const struct mime_part *part = mime_parse(message, &arena);
	struct buf out = { 0 };

	mail_preview_all(part, slice_from(message, part->body_begin), &out);
	cr_assert_str_eq(buf_cstr(&out), "\xc3\xa9 & quoted");
	buf_fini(&out);
	arena_fini(&arena);
}

/*
 * Fuzzy search: the text that a reader sees, and the terms of a query.
 */
#include "mail/fuzzy.h"

#include <criterion/criterion.h>

#include "mail/text.h"

#define HTML "Content-Type: text/html\r\n\r\n"
#define UTF8 "Content-Type: text/plain; charset=utf-8\r\n\r\n"

static enum err read_text(void *arg, uint64_t offset, size_t len,
			  struct buf *out)
{
	const char *const *text = arg;

	buf_add(out, *text + offset, len);
	return ERR_NONE;
}

static bool finds(const char *message, const char *key)
{
	struct mail_needle *needle = mail_needle_new_fuzzy(slice_str(key));
	enum mail_text_result result = MAIL_TEXT_MORE;
	struct mail_text text = { .read = { 0 } };
	struct arena arena = { 0 };

	mail_text_begin_all(&text, mime_parse(slice_str(message), &arena),
			    needle);
	while (result == MAIL_TEXT_MORE)
		cr_assert_eq(
			mail_text_step(&text, read_text, &message, &result),
			ERR_NONE);
	mail_text_fini(&text);
	mail_needle_free(&needle);
	arena_fini(&arena);
	return result == MAIL_TEXT_HIT;
}

Test(fuzzy, accents_and_white_space_do_not_count)
{
	cr_assert(finds(UTF8 "Ein Café in Łódź", "cafe in lodz"));
	cr_assert(finds(UTF8 "resume", "RÉSUMÉ"));
	cr_assert(finds(UTF8 "Straße", "strasse"));
	cr_assert(finds(UTF8 "one \r\n\ttwo\u00a0three", "one two  three"));
	cr_assert(finds(UTF8 "in\u00advoice\u200b, it’s", "invoice, it's"));
	cr_assert(finds(UTF8 "\u0645\u0640\u062d", "\u0645\u062d"));
	cr_assert(!finds(UTF8 "one two", "onetwo"));
}

Test(fuzzy, markup_is_not_text)
{
	cr_assert(!finds(HTML "<table><tr><td>x</td></tr></table>", "table"));
	cr_assert(finds(HTML "<p>Gr&uuml;<b>&szlig;e</b></p>", "grüße"));
	cr_assert(finds(HTML "it&#146;s <mark>o</mark>ver", "it's over"));
	cr_assert(finds(UTF8 "<table>", "<table>"));
}

Test(fuzzy, only_the_header_fields_that_are_shown_count)
{
	static const char message[] =
		"Received: by relay\r\nFrom: =?utf-8?q?Zo=C3=AB?= <z@a.b>\r\n"
		"Cc: c@d.e\r\nSubject: Plans\r\n\r\n";

	cr_assert(finds(message, "zoe"));
	cr_assert(finds(message, "c@d.e"));
	cr_assert(finds(message, "plans"));
	cr_assert(!finds(message, "relay"));
	cr_assert(!finds(message, "subject"));
}

Test(fuzzy, names_of_attachments_count)
{
	static const char message[] =
		"Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n"
		"Content-Type: application/pdf\r\nContent-Disposition: "
		"attachment; filename*=utf-8''Vertr%C3%A4ge.pdf\r\n\r\nsecret"
		"\r\n--b\r\nContent-Type: image/png; name=map.png\r\n\r\n"
		"\r\n--b--\r\n";

	cr_assert(finds(message, "vertrage"));
	cr_assert(finds(message, "map.png"));
	cr_assert(!finds(message, "secret"));
	cr_assert(!finds(message, "attachment"));
}

Test(fuzzy, raw_latin1_in_a_header_is_read)
{
	cr_assert(finds("Subject: Cr\xe8me\r\n\r\n", "crème"));
	cr_assert(finds("From: Zo\xeb <z@a.b>\r\n\r\n", "zoe"));
}

/* In pieces of any size. */
static void expect_visible(enum mail_visible_form form, const char *text,
			   const char *wanted)
{
	for (size_t step = 1; step <= strlen(text); step++) {
		struct mail_visible visible = { .form = form };
		struct buf scratch = { 0 }, out = { 0 };
		struct slice in = slice_str(text);

		for (; in.len > 0; in = slice_from(in, step))
			buf_add_slice(&out,
				      mail_visible_feed(
					      &visible, slice_first(in, step),
					      in.len <= step, &scratch));
		cr_assert_str_eq(buf_cstr(&out), wanted);
		buf_fini(&scratch);
		buf_fini(&out);
	}
}

Test(fuzzy, html_gives_the_same_text_in_any_pieces)
{
	static const char *const cases[][2] = {
		{ "a<br>b<i>c</i>", "a bc" },
		{ "1 < 2 &amp 3 &lt; 4 &no; &", "1 < 2 & 3 < 4 &no; &" },
		{ "&#233;&#xE9;<", "éé<" },
		{ "<a title='x>y'>z</a>", "z" },
		{ "a<!-- <b> -- -->b<!-->c", "abc" },
		{ "<STYLE>p<b{}</Style>a", "  a" },
		{ "a<x:y>b<H1>c<title/>d", "ab c d" },
		{ "<a href=/?x='>y", "y" },
		{ "&colon;&Amacr;&zcaron;&IOcy;&dzcy;&asymp;", ":ĀžЁџ≈" },
		{ "&CloseCurlyDoubleQuote;&ffllig;&Colon;", "”ﬄ&Colon;" },
		{ "&period=&pi=&apos &AMP &eacute", "&period=&pi=&apos & é" },
		{ "a<IMG src=x ALT = 'b>&lt'>c", "a b>< c" },
		{ "<img ismap alt=a&amp;b><img id=''alt=\"c\"/>", " a&b  c " },
		{ "<img data-alt=a title='alt=b' alt><p alt=c>", "  " },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		expect_visible(MAIL_VISIBLE_HTML, cases[i][0], cases[i][1]);
}

Test(fuzzy, lines_broken_for_transport_are_joined)
{
	expect_visible(MAIL_VISIBLE_DELSP, "a \r\nb  \r\nc \nd\ne", "ab cd\ne");
	expect_visible(MAIL_VISIBLE_DELSP, ">> a \r\n>>b \r\n> c", "ab\nc");
	expect_visible(MAIL_VISIBLE_DELSP, "-- \r\na \r\n >b", "--\na>b");
	expect_visible(MAIL_VISIBLE_DELSP, "a \r\n \r\nb \rc", "a\r\nb c");
	expect_visible(MAIL_VISIBLE_FLOWED, "> a \r\n> b", "a b");
	expect_visible(MAIL_VISIBLE_FOLDED, "a\r\n b\\\r\n\t,\\nc\\\\n\\x\r\nd",
		       "ab,\nc\\n\\x\nd");
	cr_assert(!finds(UTF8 "a \r\nb", "ab"));
	cr_assert(!finds("Content-Type: text/plain; delsp=yes\r\n\r\na \r\nb",
			 "ab"));
}

Test(fuzzy, a_query_has_words_and_phrases)
{
	static const char *const terms[] = {
		"inv", "a \"b\"", "it's", "",    "x*y", "c d",
		"e f", "g",       "h",    "i j", "",    "\"open"
	};
	struct slice query = SLICE_LIT(" inv* \"a \\\"b\\\"\"  it's * *x*y* "
				       "“c d” „e f“ g\u3000h \"i* j\"* \"open");
	struct arena arena = { 0 };
	struct slice term;

	for (size_t i = 0; i < ARRAY_LEN(terms); i++) {
		cr_assert(mail_fuzzy_next_term(&query, &arena, &term));
		cr_assert(slice_eq(term, slice_str(terms[i])), "%s", terms[i]);
	}
	cr_assert(!mail_fuzzy_next_term(&query, &arena, &term));
	arena_fini(&arena);
}

/*
 * Announcements of literals at the end of a line.
 */
#include "base/text/literal.h"

#include <criterion/criterion.h>

#include "base/attr.h"

Test(literal, is_cut_off_the_end_of_a_line)
{
	static const struct {
		const char *line;
		const char *before;
		struct literal literal;
	} cases[] = {
		{ "{0}", "", { .size = 0, .sync = true } },
		{ "a LOGIN {5}", "a LOGIN ", { .size = 5, .sync = true } },
		{ "a LOGIN {5+}", "a LOGIN ", { .size = 5 } },
		{ "~{12}", "", { .size = 12, .sync = true, .literal8 = true } },
		{ "x~{12+}", "x", { .size = 12, .literal8 = true } },
		{ "{1}{2}", "{1}", { .size = 2, .sync = true } },
		{ "\"{3+}", "\"", { .size = 3 } },
		{ "{007}", "", { .size = 7, .sync = true } },
		{ "{9223372036854775807}",
		  "",
		  { .size = INT64_MAX, .sync = true } },
		{ "{9223372036854775808}",
		  "",
		  { .size = UINT64_MAX, .sync = true } },
		{ "{99999999999999999999999+}", "", { .size = UINT64_MAX } },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct slice line = slice_str(cases[i].line);
		struct literal literal;

		cr_assert(literal_cut(&line, &literal), "%s", cases[i].line);
		cr_expect(slice_eq(line, slice_str(cases[i].before)), "%s",
			  cases[i].line);
		cr_expect_eq(literal.size, cases[i].literal.size, "%s",
			     cases[i].line);
		cr_expect_eq(literal.sync, cases[i].literal.sync, "%s",
			     cases[i].line);
		cr_expect_eq(literal.literal8, cases[i].literal.literal8, "%s",
			     cases[i].line);
	}
}

Test(literal, what_only_looks_like_one_stays_in_the_line)
{
	static const char *const cases[] = {
		"",      "}",     "{}",    "{+}",  "5}",     "{5",
		"{5} ",  "{5}\r", "{ 5}",  "{5 }", "{-5}",   "{+5}",
		"{5++}", "{5.0}", "{0x5}", "{5}}", "{five}", "[5]",
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct slice line = slice_str(cases[i]);
		struct literal literal;

		cr_expect_not(literal_cut(&line, &literal), "%s", cases[i]);
		cr_expect(slice_eq(line, slice_str(cases[i])), "%s", cases[i]);
	}
}

Test(literal, the_longest_announcement_fits_with_its_cr)
{
	cr_assert_leq(sizeof("~{9223372036854775807+}\r") - 1,
		      (size_t)LITERAL_MARKER_MAX);
}

/* ---- whole texts ---- */

/* Appends what comes of `text` in pieces of `len` octets: "<..>", "+", "!". */
static void read_all(struct slice text, size_t len, struct buf *out)
{
	struct literal_frame frame = { 0 };
	bool lost = false;

	while (text.len && !lost) {
		struct slice piece = slice_first(text, len);

		text = slice_from(text, piece.len);
		while (piece.len && !lost) {
			enum literal_feed event =
				literal_frame_feed(&frame, &piece, 20);

			lost = event == LITERAL_FEED_TOO_LONG;
			if (lost)
				buf_add_octet(out, '!');
			if (event == LITERAL_FEED_GO_AHEAD)
				buf_add_octet(out, '+');
			if (event != LITERAL_FEED_DONE)
				continue;
			buf_printf(out, "<%.*s>",
				   SLICE_FMT(buf_slice(&frame.text)));
			literal_frame_clear(&frame);
		}
	}
	literal_frame_fini(&frame);
}

Test(literal, texts_are_whole_with_theirs)
{
	static const struct {
		const char *in;
		const char *want;
	} cases[] = {
		{ "a b\r\n\r\nc\nd", "<a b><><c>" },
		{ "a {3+}\r\nx\r\n c\r\nd\r\n", "<a {3+}\nx\r\n c><d>" },
		{ "a {1}\r\nx {0}\r\n\r\n", "++<a {1}\nx {0}\n>" },
		{ "a {15}\r\n", "!" },
		{ "a2345678901234567890123\r\n", "!" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		for (size_t len = 1; len < 30; len++) {
			struct buf got = { 0 };

			read_all(slice_str(cases[i].in), len, &got);
			cr_expect_str_eq(buf_cstr(&got), cases[i].want,
					 "%s in pieces of %zu: %s", cases[i].in,
					 len, buf_cstr(&got));
			buf_fini(&got);
		}
}

/*
 * Trigrams of messages, and the conditions that searches put on them.
 */
#include <criterion/criterion.h>

#include "imap/command.h"
#include "imap/index/expression.h"
#include "imap/index/trigrams.h"

/* The trigrams ABC, BCD and XYZ. */
#define ABC "datg4"
#define BCD "3f9bu"
#define XYZ "aemqf"

static void expression_of(const char *keys, struct buf *out)
{
	struct imap_search_text text = { .keys = slice_str(keys) };
	struct arena arena = { 0 };
	struct imap_search *search;
	bool restricts;

	cr_assert_eq(imap_search_parse(&text, &arena, &search), ERR_NONE, "%s",
		     keys);
	restricts = imap_search_expression(search, out);
	cr_assert_eq(restricts, out->len > 0);
	arena_fini(&arena);
}

Test(search_index, conditions)
{
	static const char *const cases[][2] = {
		{ "BODY abc", ABC },
		{ "TEXT aBcD", ABC " AND " BCD },
		{ "BODY ab", "" },
		{ "BODY \"\"", "" },
		{ "ALL", "" },
		{ "NOT BODY abc", "" },
		{ "NOT NOT BODY abc", ABC },
		{ "SEEN BODY abc NOT BODY xyz TEXT a", ABC },
		{ "OR BODY abc SEEN", "" },
		{ "OR BODY abc BODY x", "" },
		{ "OR BODY abc NOT BODY xyz", "" },
		{ "OR BODY abc OR BODY bcd TEXT xyz",
		  ABC " OR " BCD " OR " XYZ },
		{ "FROM abc OR BODY bcd TEXT xyz",
		  ABC " AND (" BCD " OR " XYZ ")" },
		{ "FROM abc OR BODY bcd TEXT x", ABC },
		{ "NOT (NOT BODY abc NOT BODY xyz)", ABC " OR " XYZ },
		{ "NOT OR NOT BODY abc BODY xyz", ABC },
		{ "NOT (NOT BODY abc BODY xyz)", "" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct buf out = { 0 };

		expression_of(cases[i][0], &out);
		cr_expect_str_eq(buf_cstr(&out), cases[i][1], "%s: %s",
				 cases[i][0], buf_cstr(&out));
		buf_fini(&out);
	}
}

Test(search_index, a_condition_is_bounded)
{
	struct buf keys = { 0 };
	struct buf out = { 0 };

	for (unsigned i = 0; i < 2000; i++)
		buf_printf(&keys, "%sBODY a-rather-long-string-%u",
			   i > 0 ? " " : "", i);
	expression_of(buf_cstr(&keys), &out);
	cr_assert_gt(out.len, 0);
	cr_assert_lt(out.len, EXPRESSION_BYTES_MAX + 200);
	buf_fini(&keys);
	buf_fini(&out);
}

static enum err read_memory(void *arg, uint64_t offset, size_t len,
			    struct buf *out)
{
	const struct slice *text = arg;

	buf_add(out, text->data + offset, len);
	return ERR_NONE;
}

static struct trigram_list collect(struct trigrams *trigrams, struct slice text)
{
	struct arena arena = { 0 };
	bool done = false;

	trigrams_begin(trigrams, mime_parse(text, &arena), SLICE_NONE);
	while (!done)
		cr_assert_eq(trigrams_step(trigrams, read_memory, &text, &done),
			     ERR_NONE);
	arena_fini(&arena);
	return trigrams_result(trigrams);
}

static bool has(struct trigram_list list, const char *three)
{
	const uint8_t *bytes = (const uint8_t *)three;

	for (size_t i = 0; i < list.count; i++)
		if (list.at[i] ==
		    (uint32_t)(bytes[0] << 16 | bytes[1] << 8 | bytes[2]))
			return true;
	return false;
}

Test(search_index, trigrams_are_those_of_the_searched_text)
{
	struct trigrams *trigrams = trigrams_new();
	struct trigram_list list = collect(
		trigrams, SLICE_LIT("Cc: jo(hn)@x\r\n"
				    "Content-Transfer-Encoding: base64\r\n\r\n"
				    "YQBiY2Q=\r\n"));

	cr_assert(has(list, "A\0B") && has(list, "BCD"), "decoded, folded");
	cr_assert(!has(list, "YQB"));
	cr_assert(has(list, "O@X"), "the address as CC sees it");
	list = collect(trigrams, SLICE_LIT("\r\nxbcd"));
	cr_assert(has(list, "XBC") && has(list, "BCD"));
	cr_assert(!has(list, "O@X"), "nothing is left of the first message");
	trigrams_free(&trigrams);
}

/*
 * Lines of `key=value` fields with hostile values.
 */
#include "base/log_event.h"

#include <criterion/criterion.h>

#include "base/text/unicode.h"

static void expect_value(struct slice value, const char *written)
{
	struct log_event event;

	log_event_begin(&event, "e");
	log_event_text(&event, "k", value);
	cr_assert_str_eq(event.text + strlen("event=e k="), written);
}

Test(log_event, plain_values_are_not_quoted)
{
	struct log_event event;

	log_event_begin(&event, "login");
	log_event_str(&event, "user", "jane+x@example.org");
	log_event_number(&event, "n", UINT64_MAX);
	cr_assert_str_eq(event.text, "event=login user=jane+x@example.org "
				     "n=18446744073709551615");
}

Test(log_event, text_is_quoted_and_stays_readable)
{
	expect_value(SLICE_NONE, "\"\"");
	expect_value(SLICE_LIT("Sent Items"), "\"Sent Items\"");
	expect_value(SLICE_LIT("<a=b@c>"), "\"<a=b@c>\"");
	expect_value(SLICE_LIT("j\xc3\xbcrgen"), "\"j\xc3\xbcrgen\"");
}

Test(log_event, a_value_cannot_forge_a_field_or_a_line)
{
	expect_value(SLICE_LIT("x\" ip=192.0.2.1"),
		     "\"x\\x22 ip\\x3d192.0.2.1\"");
	expect_value(SLICE_LIT("x\\"), "\"x\\x5c\"");
	expect_value(SLICE_LIT("a\r\n\0\x1b"), "\"a\\x0d\\x0a\\x00\\x1b\"");
	/* NEL, line separator, right-to-left override, no-break space */
	expect_value(SLICE_LIT("\xc2\x85"), "\"\\xc2\\x85\"");
	expect_value(SLICE_LIT("\xe2\x80\xa8"), "\"\\xe2\\x80\\xa8\"");
	expect_value(slice_of((uint8_t[]){ 0xe2, 0x80, 0xae }, 3),
		     "\"\\xe2\\x80\\xae\"");
	expect_value(SLICE_LIT("\xc2\xa0"), "\"\\xc2\\xa0\"");
	expect_value(SLICE_LIT("\xe9 \xe2\x82"), "\"\\xe9 \\xe2\\x82\"");
}

Test(log_event, long_values_are_cut_inside_their_quotes)
{
	static const char units[][5] = { "\xf0\x9f\x98\x80", "\"\"\"\"" };
	char value[4000];

	for (size_t u = 0; u < ARRAY_LEN(units); u++) {
		struct log_event event;
		size_t quotes = 0;

		for (size_t i = 0; i < sizeof(value); i += 4)
			memcpy(value + i, units[u], 4);
		log_event_begin(&event, "e");
		log_event_text(&event, "k", slice_of(value, sizeof(value)));
		cr_assert_lt(event.len, LOG_EVENT_VALUE_MAX + 20);
		for (int i = 0; i < 10; i++)
			log_event_text(&event, "k",
				       slice_of(value, sizeof(value)));
		cr_assert_leq(event.len, LOG_EVENT_MAX);
		cr_assert(utf8_valid(slice_str(event.text)));
		cr_assert(slice_has_suffix(slice_str(event.text),
					   SLICE_LIT("...\"")));
		for (size_t i = 0; i < event.len; i++)
			quotes += event.text[i] == '"';
		cr_assert_eq(quotes % 2, 0);
	}
}

#include <criterion/criterion.h>

#include "base/text/printable.h"

#define RLO "\xe2\x80\xae" /* U+202E */

static void shown_as(struct slice text, const char *want)
{
	struct buf out = { 0 };

	printable_add(text, &out);
	cr_assert_str_eq(buf_cstr(&out), want);
	buf_fini(&out);
}

Test(printable, ordinary_text_is_left_alone)
{
	static const char text[] = "J\xc3\xbcrgen \\ \xd7\xa9\xd7\x9c "
				   "\xf0\x9f\x91\xa9\xe2\x80\x8d\xe2\x9a\x95";

	shown_as(slice_str(text), text);
	shown_as(SLICE_NONE, "");
}

Test(printable, every_byte_of_a_control_character_is_escaped)
{
	shown_as(SLICE_LIT("a\0b\n\033[2J\x7f"), "a\\x00b\\x0a\\x1b[2J\\x7f");
	shown_as(SLICE_LIT("\xc2\x9bK"), "\\xc2\\x9bK");
	shown_as(SLICE_LIT("x" RLO "y"), "x\\xe2\\x80\\xaey");
	shown_as(SLICE_LIT("\xd8\x9c\xe2\x81\xa9"),
		 "\\xd8\\x9c\\xe2\\x81\\xa9");
	shown_as(SLICE_LIT("\x9bK\xc3"), "\\x9bK\\xc3");
}

Test(printable, json_keeps_its_meaning)
{
	struct buf out = { 0 };

	printable_add_json(SLICE_LIT("[\"\xc3\xa4\xc2\x85" RLO "\\n\"]"), &out);
	cr_assert_str_eq(buf_cstr(&out), "[\"\xc3\xa4\\u0085\\u202e\\n\"]");
	buf_fini(&out);
}

Test(printable, the_first_fault_is_named)
{
	struct buf out = { 0 };

	cr_assert_not(printable_add_fault(SLICE_LIT("fine"), &out));
	cr_assert(printable_add_fault(SLICE_LIT("a" RLO "\n"), &out));
	cr_assert_str_eq(buf_cstr(&out), "the control character U+202E");
	buf_clear(&out);
	cr_assert(printable_add_fault(SLICE_LIT("caf\xe9"), &out));
	cr_assert_str_eq(buf_cstr(&out), "the byte 0xE9, which is not UTF-8");
	buf_fini(&out);
}

/*
 * Classes of characters against <ctype.h>, tests of texts, percent-encoding.
 */
#include "base/text/ascii.h"

#include <criterion/criterion.h>
#include <ctype.h>

#include "base/text/percent.h"

Test(ascii, classes_are_those_of_the_c_locale)
{
	for (int i = 0; i < 256; i++) {
		uint8_t c = (uint8_t)i;

		cr_assert_eq(ascii_is_letter(c), !!isalpha(i));
		cr_assert_eq(ascii_is_alnum(c), !!isalnum(i));
		cr_assert_eq(ascii_is_visible(c), !!isgraph(i));
		cr_assert_eq(ascii_is_printable(c), !!isprint(i));
		cr_assert_eq(ascii_is_control(c), !!iscntrl(i));
		cr_assert_eq(ascii_hex_value(c) >= 0, !!isxdigit(i));
		cr_assert_eq(ascii_lower(c), tolower(i));
		cr_assert_eq(ascii_upper(c), toupper(i));
	}
}

Test(ascii, nul_is_in_no_set)
{
	cr_assert_not(ascii_has_only(SLICE_LIT("a\0"), "a"));
	cr_assert_not(ascii_has_any(SLICE_LIT("a\0"), "b"));
	cr_assert_not(ascii_is_name(SLICE_LIT("a\0"), "-"));
}

Test(ascii, names_and_words_are_not_empty)
{
	cr_assert(ascii_is_name(SLICE_LIT("a-1"), "-"));
	cr_assert_not(ascii_is_name(SLICE_LIT("a.1"), "-"));
	cr_assert_not(ascii_is_name(SLICE_NONE, "-"));
	cr_assert(ascii_is_word(SLICE_LIT("a.1"), "-"));
	cr_assert_not(ascii_is_word(SLICE_LIT("a-1"), "-"));
	cr_assert_not(ascii_is_word(SLICE_LIT("a 1"), ""));
	cr_assert_not(ascii_is_word(SLICE_NONE, ""));
}

Test(ascii, a_hexadecimal_number_is_in_lower_case_and_fits)
{
	uint64_t value = 0;

	cr_assert(ascii_hex_number(SLICE_LIT("ffffffffffffffff"), &value));
	cr_assert_eq(value, UINT64_MAX);
	cr_assert_not(ascii_hex_number(SLICE_LIT("10000000000000000"), &value));
	cr_assert_not(ascii_hex_number(SLICE_LIT("A"), &value));
	cr_assert_not(ascii_hex_number(SLICE_NONE, &value));
}

Test(percent, only_what_is_asked_for_stays)
{
	struct slice text = SLICE_LIT("a.b/c d\0\xe4");
	struct buf out = { 0 };

	percent_encode(text, ".", &out);
	cr_assert_str_eq(buf_cstr(&out), "a.b%2Fc%20d%00%E4");
	buf_clear(&out);
	percent_encode_some(text, ".", &out);
	cr_assert_str_eq(buf_cstr(&out), "a%2Eb/c d%00%E4");
	buf_fini(&out);
}

Test(percent, a_broken_escape_is_reported_and_kept)
{
	struct buf out = { 0 };

	cr_assert(percent_decode(SLICE_LIT("%2f%2F"), &out));
	cr_assert_not(percent_decode(SLICE_LIT("%zz%41%4"), &out));
	cr_assert_str_eq(buf_cstr(&out), "//%zzA%4");
	buf_fini(&out);
}

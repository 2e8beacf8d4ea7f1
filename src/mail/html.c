/*
 * Tags and character references (html.h).
 */
#include "mail/html.h"

#include "mail/lex.h"

#define CODE_POINT_MAX 0x10ffff

struct slice mail_html_after(struct slice html, const char *end)
{
	struct slice tail = slice_str(end + 1);

	while (html.len > 0) {
		slice_cut(&html, (uint8_t)end[0]);
		if (slice_has_prefix_nocase(html, tail))
			return slice_from(html, tail.len);
	}
	return html;
}

struct slice mail_html_after_tag(struct slice html, bool allows_blanks)
{
	uint8_t previous = 0;

	while (html.len > 0 && html.data[0] != '>') {
		uint8_t c = html.data[0];

		html = slice_from(html, 1);
		if (previous == '=' && (c == '"' || c == '\''))
			slice_cut(&html, c);
		if (!allows_blanks || !mail_lex_is_blank(c))
			previous = c;
	}
	return slice_from(html, html.len > 0);
}

bool mail_html_take_number(struct slice *html, uint32_t *c_r)
{
	bool hex = slice_has_prefix_nocase(*html, SLICE_LIT("#x"));
	size_t len = hex ? 2 : 1;
	int base = hex ? 16 : 10;
	uint32_t c = 0;

	for (; len < html->len; len++) {
		int digit = mail_lex_hex(html->data[len]);

		if (digit < 0 || digit >= base)
			break;
		if (c <= CODE_POINT_MAX)
			c = c * (uint32_t)base + (uint32_t)digit;
	}
	*html = slice_from(*html, len);
	*c_r = c;
	return c <= CODE_POINT_MAX && (c < 0xd800 || c > 0xdfff);
}

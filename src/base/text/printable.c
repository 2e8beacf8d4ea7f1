/*
 * Text from users, made safe for terminals and logs. Nothing here can fail.
 */
#include "base/text/printable.h"

#include <inttypes.h>

#include "base/text/unicode.h"

static bool is_control(uint32_t c)
{
	return c < 0x20 || (c >= 0x7f && c <= 0x9f) || c == 0x061c ||
	       c == 0x200e || c == 0x200f || (c >= 0x2028 && c <= 0x202e) ||
	       (c >= 0x2066 && c <= 0x2069);
}

size_t printable_span(struct slice text)
{
	size_t at = 0;

	while (at < text.len) {
		uint32_t c;
		size_t len = utf8_decode(slice_from(text, at), &c);

		if (len == 0 || is_control(c))
			break;
		at += len;
	}
	return at;
}

void printable_add(struct slice text, struct buf *out)
{
	while (text.len > 0) {
		size_t len = printable_span(text);

		buf_add_slice(out, slice_first(text, len));
		if (len < text.len)
			buf_printf(out, "\\x%02x", text.data[len++]);
		text = slice_from(text, len);
	}
}

void printable_add_json(struct slice json, struct buf *out)
{
	while (json.len > 0) {
		size_t len = printable_span(json);
		uint32_t c;

		buf_add_slice(out, slice_first(json, len));
		json = slice_from(json, len);
		if (json.len == 0)
			return;
		len = utf8_decode(json, &c);
		buf_printf(out, "\\u%04" PRIx32, len > 0 ? c : json.data[0]);
		json = slice_from(json, len > 0 ? len : 1);
	}
}

bool printable_add_fault(struct slice text, struct buf *out)
{
	struct slice rest = slice_from(text, printable_span(text));
	uint32_t c;

	if (rest.len == 0)
		return false;
	if (utf8_decode(rest, &c) > 0)
		buf_printf(out, "the control character U+%04" PRIX32, c);
	else
		buf_printf(out, "the byte 0x%02X, which is not UTF-8",
			   rest.data[0]);
	return true;
}

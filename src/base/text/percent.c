/*
 * Percent-encoding (percent.h).
 */
#include "base/text/percent.h"

#include "base/text/ascii.h"

static void add(uint8_t c, bool stays, struct buf *out)
{
	static const char digits[] = "0123456789ABCDEF";
	const char escape[] = { '%', digits[c >> 4], digits[c & 15] };

	if (stays)
		buf_add_octet(out, c);
	else
		buf_add(out, escape, sizeof(escape));
}

void percent_encode(struct slice text, const char *keep, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		add(c, ascii_is_alnum(c) || ascii_is_one_of(c, keep), out);
	}
}

void percent_encode_some(struct slice text, const char *escape, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		add(c, ascii_is_printable(c) && !ascii_is_one_of(c, escape),
		    out);
	}
}

bool percent_decode(struct slice text, struct buf *out)
{
	bool is_valid = true;

	for (size_t i = 0; i < text.len; i++) {
		int high = -1;
		int low = -1;

		if (text.data[i] == '%' && i + 2 < text.len) {
			high = ascii_hex_value(text.data[i + 1]);
			low = ascii_hex_value(text.data[i + 2]);
		}
		if (high >= 0 && low >= 0) {
			buf_add_octet(out, (uint8_t)(high * 16 + low));
			i += 2;
		} else {
			buf_add_octet(out, text.data[i]);
			is_valid &= text.data[i] != '%';
		}
	}
	return is_valid;
}

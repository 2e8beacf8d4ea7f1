/*
 * Base64 and hexadecimal of short texts.
 *
 * Decoding takes one form only (RFC 4648 sections 3.3 and 3.5): with padding,
 * without line breaks, unused bits 0. So no two texts mean the same octets, and
 * none slips past a comparison of texts. After an error `out` is as before.
 */
#include "base/text/base64.h"

#include <sodium.h>

#include "base/text/ascii.h"

static void encode(struct slice octets, int variant, struct buf *out)
{
	size_t size = sodium_base64_encoded_len(octets.len, variant);

	(void)sodium_bin2base64((char *)buf_reserve(out, size), size,
				octets.data, octets.len, variant);
	out->len += size - 1; /* without the NUL */
}

void base64_encode(struct slice octets, struct buf *out)
{
	encode(octets, sodium_base64_VARIANT_ORIGINAL, out);
}

void base64url_encode(struct slice octets, struct buf *out)
{
	encode(octets, sodium_base64_VARIANT_URLSAFE_NO_PADDING, out);
}

enum err base64_decode(struct slice text, struct buf *out)
{
	size_t max = text.len / 4 * 3;
	size_t len;

	if (text.len == 0)
		return ERR_NONE;
	/* libsodium 1.0.18 takes bytes above 127 for "/". */
	if (!ascii_all(text, ascii_is_visible) ||
	    sodium_base642bin(buf_reserve(out, max + 1), max,
			      (const char *)text.data, text.len, NULL, &len,
			      NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
		return ERR_SYNTAX;
	out->len += len;
	return ERR_NONE;
}

void hex_encode(struct slice octets, struct buf *out)
{
	static const char digits[] = "0123456789abcdef";
	uint8_t *text = buf_reserve(out, 2 * octets.len);

	for (size_t i = 0; i < octets.len; i++) {
		text[2 * i] = (uint8_t)digits[octets.data[i] >> 4];
		text[2 * i + 1] = (uint8_t)digits[octets.data[i] & 0xf];
	}
	out->len += 2 * octets.len;
}

enum err hex_decode(struct slice text, struct buf *out)
{
	uint8_t *octets;

	if (text.len % 2 != 0)
		return ERR_SYNTAX;
	octets = buf_reserve(out, text.len / 2);
	for (size_t i = 0; i < text.len / 2; i++) {
		int high = ascii_hex_value(text.data[2 * i]);
		int low = ascii_hex_value(text.data[2 * i + 1]);

		if (high < 0 || low < 0)
			return ERR_SYNTAX;
		octets[i] = (uint8_t)(high << 4 | low);
	}
	out->len += text.len / 2;
	return ERR_NONE;
}

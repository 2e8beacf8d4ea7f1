/*
 * Modified UTF-7 (RFC 3501 section 5.1.3) to UTF-8 and back.
 *
 * Printable ASCII stands for itself, "&-" for "&", and everything else is
 * UTF-16 in base64 with "," for "/", between "&" and "-". A name has only one
 * valid form, so decoding checks its input by encoding the result again.
 */
#include "imap/utf7.h"

#include <stdbool.h>

#include "base/text/unicode.h"

static const char digits[] =
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+,";

static bool is_direct(uint32_t code)
{
	return code >= 0x20 && code <= 0x7e;
}

/* ---- encoding ---- */

/* Bits of a run that do not fill a base64 digit yet. */
struct encoder {
	struct buf *out;
	uint32_t bits;
	unsigned count; /* 0..5 between calls */
	bool shifted;
};

static void encode_unit(struct encoder *enc, uint32_t unit)
{
	enc->bits = enc->bits << 16 | unit;
	enc->count += 16;
	while (enc->count >= 6) {
		enc->count -= 6;
		buf_add_octet(enc->out,
			      (uint8_t)digits[enc->bits >> enc->count & 63]);
	}
	enc->bits &= (1U << enc->count) - 1;
}

static void encode_shift(struct encoder *enc)
{
	if (!enc->shifted)
		buf_add_octet(enc->out, '&');
	enc->shifted = true;
}

static void encode_unshift(struct encoder *enc)
{
	if (!enc->shifted)
		return;
	if (enc->count > 0)
		buf_add_octet(enc->out,
			      (uint8_t)digits[enc->bits << (6 - enc->count)]);
	buf_add_octet(enc->out, '-');
	enc->bits = 0;
	enc->count = 0;
	enc->shifted = false;
}

static void encode_code(struct encoder *enc, uint32_t code)
{
	if (is_direct(code)) {
		encode_unshift(enc);
		buf_add_octet(enc->out, (uint8_t)code);
		if (code == '&')
			buf_add_octet(enc->out, '-');
		return;
	}
	encode_shift(enc);
	if (code < 0x10000) {
		encode_unit(enc, code);
		return;
	}
	encode_unit(enc, 0xd800 + ((code - 0x10000) >> 10));
	encode_unit(enc, 0xdc00 + ((code - 0x10000) & 0x3ff));
}

enum err imap_utf7_encode(struct slice utf8, struct buf *out)
{
	struct encoder enc = { .out = out };

	if (!utf8_valid(utf8))
		return ERR_SYNTAX;
	while (utf8.len > 0) {
		uint32_t code = 0;

		utf8 = slice_from(utf8, utf8_decode(utf8, &code));
		encode_code(&enc, code);
	}
	encode_unshift(&enc);
	return ERR_NONE;
}

/* ---- decoding ---- */

/* Makes some UTF-8 of any bytes. */
static void decode_run(struct slice run, struct buf *out)
{
	uint32_t bits = 0;
	unsigned count = 0; /* of the bits */
	uint32_t high = 0;  /* from the first half of a surrogate pair */

	for (size_t i = 0; i < run.len; i++) {
		size_t digit = slice_find(slice_str(digits), run.data[i]);
		uint32_t unit;

		bits = bits << 6 | (uint32_t)(digit & 63);
		count += 6;
		if (count < 16)
			continue;
		count -= 16;
		unit = bits >> count;
		bits &= (1U << count) - 1;
		if (unit >= 0xd800 && unit <= 0xdbff)
			high = unit - 0xd800;
		else if (unit >= 0xdc00 && unit <= 0xdfff)
			utf8_add(0x10000 + (high << 10) + unit - 0xdc00, out);
		else
			utf8_add(unit, out);
	}
}

enum err imap_utf7_decode(struct slice utf7, struct buf *out)
{
	struct slice rest = utf7;
	struct buf again = { 0 };
	size_t start = out->len;
	bool is_valid;

	while (rest.len > 0) {
		if (slice_cut_prefix(&rest, SLICE_LIT("&-"))) {
			buf_add_octet(out, '&');
		} else if (slice_cut_start(&rest, '&')) {
			decode_run(slice_cut(&rest, '-'), out);
		} else {
			buf_add_octet(out, rest.data[0]);
			rest = slice_from(rest, 1);
		}
	}
	is_valid =
		!imap_utf7_encode(slice_from(buf_slice(out), start), &again) &&
		slice_eq(buf_slice(&again), utf7);
	buf_fini(&again);
	if (!is_valid)
		out->len = start;
	return is_valid ? ERR_NONE : ERR_SYNTAX;
}

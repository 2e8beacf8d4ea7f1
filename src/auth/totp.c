/*
 * One-time passwords by liboath, and their QR code by libqrencode (totp.h).
 */
#include "auth/totp.h"

#include <liboath/oath.h>
#include <qrencode.h>
#include <stdlib.h>
#include <string.h>

#include "base/panic.h"
#include "base/text/percent.h"

#define SECRET_TEXT_SIZE (TOTP_SECRET_SIZE * 8 / 5)
#define RECOVERY_CHARACTERS 16
#define RECOVERY_GROUP 4

/* Appends what was typed, in lower case and without separators. */
static void add_plain(struct slice typed, struct buf *out)
{
	for (size_t i = 0; i < typed.len; i++) {
		uint8_t c = typed.data[i];

		if (c >= 'A' && c <= 'Z')
			buf_add_octet(out, (uint8_t)(c - 'A' + 'a'));
		else if (c != ' ' && c != '-')
			buf_add_octet(out, c);
	}
}

/* ---- codes ---- */

uint64_t totp_match(struct slice secret, uint64_t now_s, struct slice code)
{
	uint64_t now = now_s / TOTP_STEP_S;
	uint64_t step = now > TOTP_SKEW_STEPS ? now - TOTP_SKEW_STEPS : 1;
	char expected[TOTP_DIGITS + 1];
	struct buf typed = { 0 };
	uint64_t found = 0;

	add_plain(code, &typed);
	for (; step <= now + TOTP_SKEW_STEPS; step++)
		if (oath_totp_generate((const char *)secret.data, secret.len,
				       (time_t)(step * TOTP_STEP_S),
				       TOTP_STEP_S, 0, TOTP_DIGITS,
				       expected) == OATH_OK &&
		    secret_eq(buf_slice(&typed),
			      slice_of(expected, TOTP_DIGITS)))
			found = step;
	secret_wipe(expected, sizeof(expected));
	secret_fini(&typed);
	return found;
}

/* ---- the secret ---- */

/* Moves a result of liboath to `out`. */
static void take(char *bytes, size_t len, struct buf *out)
{
	buf_add(out, bytes, len);
	secret_wipe(bytes, len);
	free(bytes); /* tidy: allow free: liboath's result */
}

void totp_secret_encode(struct slice secret, struct buf *out)
{
	char *text;
	size_t len;
	int result = oath_base32_encode((const char *)secret.data, secret.len,
					&text, &len);

	MUST(result == OATH_OK);
	take(text, len, out);
}

bool totp_secret_decode(struct slice text, struct buf *out)
{
	struct buf copy = { 0 };
	char *bytes;
	size_t len;
	bool is_valid;

	buf_add_slice(&copy, text);
	is_valid = text.len == SECRET_TEXT_SIZE &&
		   strspn(buf_cstr(&copy),
			  "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == text.len &&
		   oath_base32_decode(buf_cstr(&copy), text.len, &bytes,
				      &len) == OATH_OK;
	if (is_valid)
		take(bytes, len, out);
	secret_fini(&copy);
	return is_valid;
}

void totp_uri(struct slice secret, struct slice issuer, struct slice user,
	      struct buf *out)
{
	buf_add_str(out, "otpauth://totp/");
	percent_encode(issuer, "-._", out);
	buf_add_octet(out, ':');
	percent_encode(user, "-._", out);
	buf_add_str(out, "?secret=");
	totp_secret_encode(secret, out);
	buf_add_str(out, "&issuer=");
	percent_encode(issuer, "-._", out);
}

size_t totp_qr_code(const char *uri, struct buf *out)
{
	QRcode *code = QRcode_encodeString8bit(uri, 0, QR_ECLEVEL_M);
	size_t width;

	if (!code)
		return 0;
	width = (size_t)code->width;
	for (size_t i = 0; i < width * width; i++)
		buf_add_octet(out, code->data[i] & 1 ? '1' : '0');
	secret_wipe(code->data, width * width);
	QRcode_free(code);
	return width;
}

/* ---- recovery codes ---- */

void totp_recovery_make(struct random *random, struct buf *out)
{
	/* Without l, o, 0 and 1, which are mistaken for each other. */
	static const char alphabet[] = "abcdefghijkmnpqrstuvwxyz23456789";

	for (unsigned i = 0; i < RECOVERY_CHARACTERS; i++) {
		uint64_t at = random_range(random, 0, sizeof(alphabet) - 2);

		if (i > 0 && i % RECOVERY_GROUP == 0)
			buf_add_octet(out, '-');
		buf_add_octet(out, (uint8_t)alphabet[at]);
	}
}

void totp_recovery_hash(struct slice code, struct sha256 *hash_r)
{
	struct buf plain = { 0 };

	add_plain(code, &plain);
	sha256(buf_slice(&plain), hash_r);
	secret_fini(&plain);
}

/*
 * Message encryption for Web Push.
 */
#include <criterion/criterion.h>

#include "base/text/base64.h"
#include "io/net/web_push.h"

/* The example of RFC 8291, section 5 and appendix A, in standard base64. */
#define PLAIN SLICE_LIT("When I grow up, I want to be a watermelon")
#define KEY                                                            \
	"BCVxsr7N/eNgVRqvHtD0zTZsEc6+VV+JvLexhqUzORcxaOzi6+AYWXvTBHm4" \
	"bjyPjs7Vd8pZGH6SRpkNtoIAiw4="
#define AUTH "BTBZMqHH6r4Tts7J/aSIgg=="
#define SENDER_PRIVATE "yfWPiYE+n46HLnH0KqZOF1fJJU3MYrct3AELtAQ+oRw="
#define SENDER_PUBLIC                                                  \
	"BP4z9KsN6nGRTbVYI/c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmY" \
	"WAmS6TlzAC8wEqKK6PBru3jl7A8="
#define SALT "DGv6ra1nlYgDCS1FRnbzlw=="
#define BODY                                                           \
	"DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI/c7VJSPQTBtkgcy" \
	"27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A/yl95b" \
	"Qpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxs" \
	"j/Qulcy4a+fN"

static struct slice decode(const char *text, uint8_t *out, size_t size)
{
	struct buf bytes = { 0 };

	cr_assert_eq(base64_decode(slice_str(text), &bytes), ERR_NONE);
	cr_assert_eq(bytes.len, size);
	memcpy(out, bytes.data, size);
	buf_fini(&bytes);
	return slice_of(out, size);
}

#define DECODE(text, array) decode(text, array, sizeof(array))

Test(web_push, the_example_of_the_rfc)
{
	uint8_t key[WEB_PUSH_KEY_SIZE], auth[WEB_PUSH_AUTH_SIZE], body[144];
	struct web_push_sender sender;
	struct buf out = { 0 };

	DECODE(SENDER_PRIVATE, sender.private_key);
	DECODE(SENDER_PUBLIC, sender.public_key);
	DECODE(SALT, sender.salt);
	cr_assert_eq(web_push_encrypt(DECODE(KEY, key), DECODE(AUTH, auth),
				      &sender, PLAIN, &out),
		     ERR_NONE);
	cr_assert(slice_eq(buf_slice(&out), DECODE(BODY, body)));
	buf_fini(&out);
}

Test(web_push, limits_and_bad_keys)
{
	static const uint8_t zeros[WEB_PUSH_PLAIN_MAX + 1];
	uint8_t point[WEB_PUSH_KEY_SIZE], secret[WEB_PUSH_AUTH_SIZE];
	struct slice key = DECODE(KEY, point), auth = DECODE(AUTH, secret);
	struct slice plain = slice_of(zeros, sizeof(zeros));
	struct buf out = { 0 };

	cr_assert_eq(web_push_encrypt(key, auth, NULL, plain, &out),
		     ERR_TOO_BIG);
	plain.len--;
	cr_assert_eq(web_push_encrypt(key, auth, NULL, plain, &out), ERR_NONE);
	cr_assert_eq(out.len, 4096);
	cr_assert_eq(
		web_push_encrypt(key, slice_from(auth, 1), NULL, PLAIN, &out),
		ERR_INVALID);
	cr_assert(web_push_is_key(key));
	cr_assert_not(web_push_is_key(slice_first(key, 33)));
	point[64] ^= 1;
	cr_assert_not(web_push_is_key(key));
	cr_assert_eq(web_push_encrypt(key, auth, NULL, PLAIN, &out),
		     ERR_INVALID);
	buf_fini(&out);
}

/*
 * base/cipher: sealed data, and key files.
 */
#include <criterion/criterion.h>

#include "base/cipher/key_ring.h"

#define ONE "0101010101010101010101010101010101010101010101010101010101010101"
#define TWO "ABABABABABABABABABABABABABABABABABABABABABABABABABABABABABABABAB"

static struct key_ring ring_of(enum cipher_purpose purpose, const char *text)
{
	struct key_ring ring = { 0 };
	struct buf why = { 0 };

	cr_assert(key_ring_parse(&ring, purpose, "keys", slice_str(text), &why),
		  "%s", buf_cstr(&why));
	return ring;
}

static void expect_refusal(const char *text, const char *start)
{
	struct key_ring ring = { 0 };
	struct buf why = { 0 };

	cr_assert_not(key_ring_parse(&ring, CIPHER_OBJECTS, "keys",
				     slice_str(text), &why));
	cr_assert_eq(ring.count, 0);
	cr_assert(slice_has_prefix(buf_slice(&why), slice_str(start)), "%s",
		  buf_cstr(&why));
	cr_assert_null(strstr(buf_cstr(&why), "0101"));
	buf_fini(&why);
}

Test(cipher, any_change_is_detected)
{
	struct key_ring ring = ring_of(CIPHER_OBJECTS, ONE "\n" TWO);
	struct key_ring other = ring_of(CIPHER_BACKUP, ONE);
	const struct cipher *cipher = ring.ciphers[0];
	const struct slice bound = SLICE_LIT("bound");
	uint8_t bytes[4 + CIPHER_OVERHEAD], plain[4];
	const struct slice sealed = slice_of(bytes, sizeof(bytes));

	cipher_seal(cipher, random_secure(), bound, SLICE_LIT("text"), bytes);
	for (size_t i = 0; i < sizeof(bytes); i++) {
		bytes[i] ^= 1;
		cr_assert_not(cipher_unseal(cipher, bound, sealed, plain));
		bytes[i] ^= 1;
		cr_assert_not(cipher_unseal(cipher, bound,
					    slice_first(sealed, i), plain));
	}
	cr_assert_not(cipher_unseal(cipher, SLICE_LIT("other"), sealed, plain));
	cr_assert_not(cipher_unseal(ring.ciphers[1], bound, sealed, plain));
	cr_assert_not(cipher_unseal(other.ciphers[0], bound, sealed, plain));
	cr_assert(cipher_unseal(cipher, bound, sealed, bytes));
	cr_assert_arr_eq(bytes, "text", 4);
	key_ring_fini(&ring);
	key_ring_fini(&other);
}

/* Stored data names its key by these. They come from Python's BLAKE2b. */
Test(cipher, key_ids_never_change)
{
	struct key_ring backup = ring_of(CIPHER_BACKUP, ONE);
	struct key_ring objects = ring_of(CIPHER_OBJECTS, ONE);

	cr_assert_eq(cipher_key_id(backup.ciphers[0]), 0x04cc19c5884dd981);
	cr_assert_eq(cipher_key_id(objects.ciphers[0]), 0x4e66b829530936a6);
	key_ring_fini(&backup);
	key_ring_fini(&objects);
}

Test(key_ring, an_ordinary_file_works)
{
	struct key_ring one = ring_of(CIPHER_OBJECTS, ONE);
	struct key_ring ring =
		ring_of(CIPHER_OBJECTS,
			"# new\r\n" TWO "\r\n\r\n " ONE " # old\r\n" TWO);

	cr_assert_eq(ring.count, 2);
	cr_assert_eq(key_ring_find(&ring, cipher_key_id(one.ciphers[0])),
		     ring.ciphers[1]);
	cr_assert_null(key_ring_find(&one, cipher_key_id(ring.ciphers[0])));
	key_ring_fini(&one);
	key_ring_fini(&ring);
}

Test(key_ring, a_mistake_is_named_and_not_quoted)
{
	struct buf many = { 0 };

	expect_refusal("", "keys is not a key");
	expect_refusal(ONE "01", "keys is not a key");
	expect_refusal(ONE "\n\n0101", "line 3 of keys is not a key");
	for (unsigned i = 0; i <= KEY_RING_MAX; i++)
		buf_printf(&many, "%064x\n", i);
	expect_refusal(buf_cstr(&many), "keys has more than 32 keys");
	buf_fini(&many);
}

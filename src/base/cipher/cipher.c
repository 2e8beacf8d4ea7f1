/*
 * XChaCha20-Poly1305, whose nonces are long enough to be random, and keyed
 * BLAKE2b; both by libsodium. Sealed data is the ciphertext, the tag and the
 * nonce.
 */
#include "base/cipher/cipher.h"

#include <sodium.h>

#include "base/mem.h"
#include "base/panic.h"
#include "base/text/base64.h"

#define NONCE_SIZE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define TAG_SIZE crypto_aead_xchacha20poly1305_ietf_ABYTES

_Static_assert(CIPHER_KEY_SIZE == crypto_kdf_KEYBYTES, "a key");
_Static_assert(CIPHER_OVERHEAD == TAG_SIZE + NONCE_SIZE, "a tag and a nonce");

/* These texts and numbers are part of the formats. */
static const char contexts[][crypto_kdf_CONTEXTBYTES + 1] = {
	[CIPHER_BACKUP] = "MurderB1",
	[CIPHER_OBJECTS] = "MurderO1",
	[CIPHER_SECRETS] = "MurderS1",
};

enum {
	KEY_DATA,
	KEY_IDS,
	KEY_FINGERPRINT,
	KEY_COUNT
};

struct cipher {
	uint8_t keys[KEY_COUNT][CIPHER_KEY_SIZE];
};

struct cipher *cipher_new(enum cipher_purpose purpose,
			  const uint8_t key[CIPHER_KEY_SIZE])
{
	struct cipher *cipher = mem_alloc(sizeof(*cipher));

	MUST(sodium_init() >= 0);
	for (unsigned i = 0; i < KEY_COUNT; i++)
		MUST(crypto_kdf_derive_from_key(cipher->keys[i],
						CIPHER_KEY_SIZE, i,
						contexts[purpose], key) == 0);
	return cipher;
}

void cipher_free(struct cipher **cipherp)
{
	if (*cipherp)
		secret_wipe(*cipherp, sizeof(**cipherp));
	mem_free(*cipherp);
	*cipherp = NULL;
}

void cipher_add_fingerprint(const struct cipher *cipher, struct buf *out)
{
	hex_encode(slice_of(cipher->keys[KEY_FINGERPRINT], CIPHER_KEY_SIZE),
		   out);
}

uint64_t cipher_key_id(const struct cipher *cipher)
{
	uint64_t id = 0;

	for (size_t i = 0; i < sizeof(id); i++)
		id = id << 8 | cipher->keys[KEY_FINGERPRINT][i];
	return id ? id : 1;
}

void cipher_seal(const struct cipher *cipher, struct random *random,
		 struct slice bound, struct slice plain, uint8_t *out)
{
	uint8_t *nonce = out + plain.len + TAG_SIZE;

	random->fill(random, nonce, NONCE_SIZE);
	MUST(crypto_aead_xchacha20poly1305_ietf_encrypt(
		     out, NULL, plain.data, plain.len, bound.data, bound.len,
		     NULL, nonce, cipher->keys[KEY_DATA]) == 0);
}

bool cipher_unseal(const struct cipher *cipher, struct slice bound,
		   struct slice sealed, uint8_t *out)
{
	size_t len;

	if (sealed.len < CIPHER_OVERHEAD)
		return false;
	len = sealed.len - NONCE_SIZE;
	return crypto_aead_xchacha20poly1305_ietf_decrypt(
		       out, NULL, NULL, sealed.data, len, bound.data, bound.len,
		       sealed.data + len, cipher->keys[KEY_DATA]) == 0;
}

struct sha256 cipher_blob_id(const struct cipher *cipher,
			     const struct sha256 *hash)
{
	struct sha256 id = *hash;

	if (cipher)
		MUST(crypto_generichash(id.octets, SHA256_SIZE, hash->octets,
					SHA256_SIZE, cipher->keys[KEY_IDS],
					CIPHER_KEY_SIZE) == 0);
	return id;
}

void cipher_encrypt(const struct cipher *cipher, const char *label,
		    struct buf *bytes)
{
	if (!cipher)
		return;
	(void)buf_reserve(bytes, CIPHER_OVERHEAD);
	cipher_seal(cipher, random_secure(), slice_str(label), buf_slice(bytes),
		    bytes->data);
	bytes->len += CIPHER_OVERHEAD;
}

bool cipher_decrypt(const struct cipher *cipher, const char *label,
		    struct buf *bytes)
{
	if (!cipher)
		return true;
	if (!cipher_unseal(cipher, slice_str(label), buf_slice(bytes),
			   bytes->data))
		return false;
	bytes->len -= CIPHER_OVERHEAD;
	return true;
}

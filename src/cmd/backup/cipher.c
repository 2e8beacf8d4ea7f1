/*
 * XChaCha20-Poly1305, whose nonces are long enough to be random, and keyed
 * BLAKE2b; both by libsodium.
 */
#include "cmd/backup/cipher.h"

#include <sodium.h>

#include "base/text/base64.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cmd/backup/tell.h"

#define KDF_CONTEXT "MurderB1"
#define KEY_SIZE crypto_kdf_KEYBYTES
#define KEY_FILE_MAX 256 /* bytes */
#define NONCE_SIZE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define TAG_SIZE crypto_aead_xchacha20poly1305_ietf_ABYTES

/* These numbers are part of the format. */
enum {
	KEY_DATA,
	KEY_IDS,
	KEY_FINGERPRINT,
	KEY_COUNT
};

struct cipher {
	uint8_t keys[KEY_COUNT][KEY_SIZE];
};

/* It may be a pipe from a store of secrets. */
static bool read_key(const char *path, struct buf *key)
{
	FILE *file = fopen(path, "re");
	uint8_t text[KEY_FILE_MAX];
	bool good = true;
	size_t len;

	if (!file)
		return tell_errno("open", path);
	len = fread(text, 1, sizeof(text), file);
	if (ferror(file))
		good = tell_errno("read", path);
	else if (len == sizeof(text) ||
		 hex_decode(slice_trim(slice_of(text, len)), key) ||
		 key->len != KEY_SIZE)
		good = tell("%s is not a key: it needs 64 hexadecimal digits, "
			    "as `openssl rand -hex 32` prints them",
			    path);
	(void)fclose(file);
	secret_wipe(text, sizeof(text));
	return good;
}

struct cipher *cipher_new(const char *key_file)
{
	struct cipher *cipher = NULL;
	struct buf key = { 0 };

	MUST(sodium_init() >= 0);
	if (read_key(key_file, &key))
		cipher = mem_alloc(sizeof(*cipher));
	for (unsigned i = 0; cipher && i < KEY_COUNT; i++)
		MUST(crypto_kdf_derive_from_key(cipher->keys[i], KEY_SIZE, i,
						KDF_CONTEXT, key.data) == 0);
	secret_fini(&key);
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
	hex_encode(slice_of(cipher->keys[KEY_FINGERPRINT], KEY_SIZE), out);
}

struct sha256 cipher_blob_id(const struct cipher *cipher,
			     const struct sha256 *hash)
{
	struct sha256 id = *hash;

	if (cipher)
		MUST(crypto_generichash(id.octets, SHA256_SIZE, hash->octets,
					SHA256_SIZE, cipher->keys[KEY_IDS],
					KEY_SIZE) == 0);
	return id;
}

void cipher_encrypt(const struct cipher *cipher, const char *label,
		    struct buf *bytes)
{
	uint8_t *nonce;

	if (!cipher)
		return;
	nonce = buf_reserve(bytes, TAG_SIZE + NONCE_SIZE) + TAG_SIZE;
	randombytes_buf(nonce, NONCE_SIZE);
	MUST(crypto_aead_xchacha20poly1305_ietf_encrypt(
		     bytes->data, NULL, bytes->data, bytes->len,
		     (const uint8_t *)label, strlen(label), NULL, nonce,
		     cipher->keys[KEY_DATA]) == 0);
	bytes->len += TAG_SIZE + NONCE_SIZE;
}

bool cipher_decrypt(const struct cipher *cipher, const char *label,
		    struct buf *bytes)
{
	if (!cipher)
		return true;
	if (bytes->len < TAG_SIZE + NONCE_SIZE)
		return false;
	bytes->len -= TAG_SIZE + NONCE_SIZE;
	return crypto_aead_xchacha20poly1305_ietf_decrypt(
		       bytes->data, NULL, NULL, bytes->data,
		       bytes->len + TAG_SIZE, (const uint8_t *)label,
		       strlen(label), bytes->data + bytes->len + TAG_SIZE,
		       cipher->keys[KEY_DATA]) == 0;
}

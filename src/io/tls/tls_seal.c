/*
 * ECIES (tls_seal.h): ECDH with a new key, HMAC-SHA-256 to derive the key of
 * the message, and AES-256-GCM. Each key encrypts once, so the nonce is zero.
 *
 * A sealed text is the new public key with its length, the ciphertext, and the
 * tag.
 */
#include "io/tls/tls_seal.h"

#include <openssl/err.h>
#include <openssl/x509.h>

#include "base/pack.h"
#include "base/panic.h"
#include "io/tls/tls_ssl.h"

#define NONCE_SIZE 12
#define TAG_SIZE 16
#define SHARED_MAX 72 /* bytes of the result of ECDH, on any curve */

static bool add_public_key(EVP_PKEY *key, struct buf *out)
{
	unsigned char *der = NULL;
	int len = key ? i2d_PUBKEY(key, &der) : 0;

	if (len > 0)
		buf_add(out, der, (size_t)len);
	OPENSSL_free(der);
	return len > 0;
}

static EVP_PKEY *public_key_of(struct slice der)
{
	const unsigned char *at = der.data;

	return der.len > 0 ? d2i_PUBKEY(NULL, &at, (long)der.len) : NULL;
}

/* NULL: keys of that kind cannot be made. */
static EVP_PKEY *make_key_like(EVP_PKEY *model)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(NULL, model, NULL);
	EVP_PKEY *key = NULL;

	if (context && EVP_PKEY_keygen_init(context) > 0)
		(void)EVP_PKEY_keygen(context, &key);
	EVP_PKEY_CTX_free(context);
	return key;
}

/* `sender` is the public key that was made for this message. */
static bool agree(EVP_PKEY *own, EVP_PKEY *peer, struct slice sender,
		  struct sha256 *key_r)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(NULL, own, NULL);
	uint8_t shared[SHARED_MAX];
	size_t len = sizeof(shared);
	bool ok = context && EVP_PKEY_derive_init(context) > 0 &&
		  EVP_PKEY_derive_set_peer(context, peer) > 0 &&
		  EVP_PKEY_derive(context, shared, &len) > 0;

	if (ok)
		hmac_sha256(sender, slice_of(shared, len), key_r);
	secret_wipe(shared, sizeof(shared));
	EVP_PKEY_CTX_free(context);
	return ok;
}

/* Encrypting sets `tag`, and decrypting checks it. Wipes `key`. */
static bool run_cipher(struct sha256 *key, bool encrypts, struct slice in,
		       uint8_t tag[TAG_SIZE], struct buf *out)
{
	static const uint8_t nonce[NONCE_SIZE] = { 0 };
	EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
	uint8_t *to = buf_reserve(out, in.len + TAG_SIZE);
	int len;
	bool ok;

	MUST(cipher && in.len <= INT_MAX);
	ok = EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), NULL, key->octets,
			       nonce, encrypts) > 0 &&
	     EVP_CipherUpdate(cipher, to, &len, in.data, (int)in.len) > 0 &&
	     (encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG,
					      TAG_SIZE, tag) > 0) &&
	     EVP_CipherFinal_ex(cipher, to + in.len, &len) > 0 &&
	     (!encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG,
					       TAG_SIZE, tag) > 0);
	if (ok)
		out->len += in.len;
	EVP_CIPHER_CTX_free(cipher);
	secret_wipe(key, sizeof(*key));
	return ok;
}

enum err io_tls_public_key(struct slice key_pem, struct buf *out)
{
	EVP_PKEY *key = tls_key_of(key_pem);
	bool ok = add_public_key(key, out);

	EVP_PKEY_free(key);
	ERR_clear_error();
	return ok ? ERR_NONE : ERR_INVALID;
}

enum err io_tls_seal(struct slice public_key, struct slice secret,
		     struct buf *out)
{
	EVP_PKEY *peer = public_key_of(public_key);
	EVP_PKEY *own =
		peer && EVP_PKEY_is_a(peer, "EC") ? make_key_like(peer) : NULL;
	struct buf sender = { 0 };
	uint8_t tag[TAG_SIZE];
	struct sha256 key;
	bool ok = add_public_key(own, &sender) &&
		  agree(own, peer, buf_slice(&sender), &key);

	if (ok) {
		pack_bytes(out, buf_slice(&sender));
		MUST(run_cipher(&key, true, secret, tag, out));
		buf_add(out, tag, sizeof(tag));
	}
	buf_fini(&sender);
	EVP_PKEY_free(own);
	EVP_PKEY_free(peer);
	ERR_clear_error();
	return ok ? ERR_NONE : ERR_INVALID;
}

enum err io_tls_unseal(struct slice key_pem, struct slice sealed,
		       struct buf *out)
{
	struct unpack in = unpack_of(sealed);
	struct slice sender = unpack_bytes(&in, IO_TLS_PUBLIC_KEY_MAX);
	EVP_PKEY *peer = public_key_of(sender);
	EVP_PKEY *own = tls_key_of(key_pem);
	uint8_t tag[TAG_SIZE];
	struct sha256 key;
	bool ok = own && peer && in.rest.len >= TAG_SIZE &&
		  agree(own, peer, sender, &key);

	if (ok) {
		size_t len = in.rest.len - TAG_SIZE;

		memcpy(tag, in.rest.data + len, TAG_SIZE);
		ok = run_cipher(&key, false, slice_first(in.rest, len), tag,
				out);
	}
	EVP_PKEY_free(own);
	EVP_PKEY_free(peer);
	ERR_clear_error();
	return ok ? ERR_NONE : ERR_INVALID;
}

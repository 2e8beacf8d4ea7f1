/*
 * Encryption and signatures for Web Push (web_push.h).
 */
#include "io/net/web_push.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/params.h>

#include "base/digest.h"
#include "base/panic.h"
#include "base/random.h"
#include "base/text/base64.h"
#include "io/tls/tls_ssl.h"

#define CURVE "P-256"
#define TAG_SIZE 16
#define NUMBER_SIZE 32 /* a private key, or half a signature */
#define LAST_RECORD 2  /* the delimiter of the padding */

/* NULL: it is no point of the curve. `private_key` may be NULL. */
static EVP_PKEY *import_key(struct slice point, const uint8_t *private_key)
{
	uint8_t public_key[WEB_PUSH_KEY_SIZE], native[32];
	char curve[] = CURVE;
	OSSL_PARAM params[] = {
		OSSL_PARAM_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, curve,
				       sizeof(curve) - 1),
		OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, public_key,
					sizeof(public_key)),
		OSSL_PARAM_END, OSSL_PARAM_END
	};
	EVP_PKEY_CTX *context;
	EVP_PKEY *key = NULL;

	if (point.len != WEB_PUSH_KEY_SIZE ||
	    point.data[0] != POINT_CONVERSION_UNCOMPRESSED)
		return NULL;
	memcpy(public_key, point.data, point.len);
	if (private_key) {
		BIGNUM *number = BN_bin2bn(private_key, sizeof(native), NULL);

		MUST(number &&
		     BN_bn2nativepad(number, native, sizeof(native)) > 0);
		BN_clear_free(number);
		params[2] = OSSL_PARAM_construct_BN(OSSL_PKEY_PARAM_PRIV_KEY,
						    native, sizeof(native));
	}
	context = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
	if (!context || EVP_PKEY_fromdata_init(context) <= 0 ||
	    EVP_PKEY_fromdata(context, &key, EVP_PKEY_KEYPAIR, params) <= 0)
		ERR_clear_error();
	EVP_PKEY_CTX_free(context);
	return key;
}

bool web_push_is_key(struct slice key)
{
	EVP_PKEY *imported = import_key(key, NULL);
	bool is_key = imported != NULL;

	EVP_PKEY_free(imported);
	return is_key;
}

/* Sets the public key and the salt. */
static EVP_PKEY *make_key(struct web_push_sender *sender_r)
{
	EVP_PKEY *key = EVP_EC_gen(CURVE);
	struct random *random = random_secure();

	MUST(key && EVP_PKEY_get_octet_string_param(
			    key, OSSL_PKEY_PARAM_PUB_KEY, sender_r->public_key,
			    sizeof(sender_r->public_key), NULL));
	random->fill(random, sender_r->salt, sizeof(sender_r->salt));
	return key;
}

static bool agree(EVP_PKEY *own, struct slice key, struct sha256 *secret_r)
{
	EVP_PKEY *peer = import_key(key, NULL);
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(NULL, own, NULL);
	size_t len = sizeof(secret_r->octets);
	bool ok = peer && context && EVP_PKEY_derive_init(context) > 0 &&
		  EVP_PKEY_derive_set_peer(context, peer) > 0 &&
		  EVP_PKEY_derive(context, secret_r->octets, &len) > 0;

	ERR_clear_error();
	EVP_PKEY_CTX_free(context);
	EVP_PKEY_free(peer);
	return ok;
}

/* The first block of HKDF (RFC 5869), whose info is `label`, NUL and `more`. */
static struct sha256 hkdf(struct slice salt, const struct sha256 *secret,
			  const char *label, struct slice more)
{
	struct sha256 key, block;
	struct buf info = { 0 };

	buf_add(&info, label, strlen(label) + 1);
	buf_add_slice(&info, more);
	buf_add_octet(&info, 1);
	hmac_sha256(salt, sha256_slice(secret), &key);
	hmac_sha256(sha256_slice(&key), buf_slice(&info), &block);
	secret_wipe(&key, sizeof(key));
	buf_fini(&info);
	return block;
}

static void add_record(struct slice salt, const struct sha256 *secret,
		       struct slice plain, struct buf *out)
{
	struct sha256 key =
		hkdf(salt, secret, "Content-Encoding: aes128gcm", SLICE_NONE);
	struct sha256 nonce =
		hkdf(salt, secret, "Content-Encoding: nonce", SLICE_NONE);
	EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
	size_t start = out->len;
	uint8_t tag[TAG_SIZE];
	int len;

	buf_add_slice(out, plain);
	buf_add_octet(out, LAST_RECORD);
	MUST(cipher &&
	     EVP_EncryptInit_ex(cipher, EVP_aes_128_gcm(), NULL, key.octets,
				nonce.octets) &&
	     EVP_EncryptUpdate(cipher, out->data + start, &len,
			       out->data + start, (int)plain.len + 1) &&
	     EVP_EncryptFinal_ex(cipher, tag, &len) &&
	     EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, TAG_SIZE, tag));
	buf_add(out, tag, sizeof(tag));
	EVP_CIPHER_CTX_free(cipher);
	secret_wipe(&key, sizeof(key));
}

enum err web_push_encrypt(struct slice key, struct slice auth,
			  const struct web_push_sender *sender,
			  struct slice plain, struct buf *out)
{
	/* The record size of 4,096, and the length of the key id. */
	static const uint8_t sizes[] = { 0, 0, 16, 0, WEB_PUSH_KEY_SIZE };
	uint8_t keys[2 * WEB_PUSH_KEY_SIZE];
	struct web_push_sender made;
	struct sha256 secret;
	EVP_PKEY *own;
	bool agreed;

	if (plain.len > WEB_PUSH_PLAIN_MAX)
		return ERR_TOO_BIG;
	if (auth.len != WEB_PUSH_AUTH_SIZE)
		return ERR_INVALID;
	own = sender ? import_key(
			       slice_of(sender->public_key, WEB_PUSH_KEY_SIZE),
			       sender->private_key)
		     : make_key(&made);
	agreed = own && agree(own, key, &secret);
	EVP_PKEY_free(own);
	if (!agreed)
		return ERR_INVALID;
	if (!sender)
		sender = &made;
	memcpy(keys, key.data, WEB_PUSH_KEY_SIZE);
	memcpy(keys + WEB_PUSH_KEY_SIZE, sender->public_key, WEB_PUSH_KEY_SIZE);
	secret = hkdf(auth, &secret, "WebPush: info",
		      slice_of(keys, sizeof(keys)));
	buf_add(out, sender->salt, sizeof(sender->salt));
	buf_add(out, sizes, sizeof(sizes));
	buf_add(out, sender->public_key, WEB_PUSH_KEY_SIZE);
	add_record(slice_of(sender->salt, sizeof(sender->salt)), &secret, plain,
		   out);
	secret_wipe(&secret, sizeof(secret));
	return ERR_NONE;
}

/* ---- VAPID ---- */

void web_push_make_identity(struct buf *out)
{
	struct web_push_sender made;
	EVP_PKEY *key = make_key(&made);
	BIGNUM *number = NULL;

	MUST(EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_PRIV_KEY, &number));
	tls_add_number(number, out);
	buf_add(out, made.public_key, sizeof(made.public_key));
	BN_clear_free(number);
	EVP_PKEY_free(key);
}

void web_push_add_public_key(struct slice identity, struct buf *out)
{
	base64url_encode(slice_from(identity, NUMBER_SIZE), out);
}

enum err web_push_authorize(struct slice identity, struct slice claims,
			    struct buf *out)
{
	EVP_PKEY *key =
		import_key(slice_from(identity, NUMBER_SIZE), identity.data);
	struct buf signature = { 0 };
	size_t start;

	if (!key)
		return ERR_INVALID;
	buf_add_str(out, "vapid t=");
	start = out->len;
	base64url_encode(SLICE_LIT("{\"typ\":\"JWT\",\"alg\":\"ES256\"}"), out);
	buf_add_octet(out, '.');
	base64url_encode(claims, out);
	tls_sign_es256(key, slice_from(buf_slice(out), start), &signature);
	buf_add_octet(out, '.');
	base64url_encode(buf_slice(&signature), out);
	buf_add_str(out, ", k=");
	web_push_add_public_key(identity, out);
	buf_fini(&signature);
	EVP_PKEY_free(key);
	return ERR_NONE;
}

/*
 * Keys, signatures and certificate requests (tls_key.h). With a valid key,
 * OpenSSL fails here only for lack of memory.
 */
#include "io/tls/tls_key.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/panic.h"
#include "io/tls/tls_ssl.h"

void io_tls_key_make(struct buf *out)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	BIO *bio = BIO_new(BIO_s_secmem());

	MUST(key && bio);
	MUST(PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) > 0);
	tls_bio_take(bio, out);
	EVP_PKEY_free(key);
}

void io_tls_key_make_rsa(struct buf *pkcs8, struct buf *public)
{
	EVP_PKEY *key = EVP_RSA_gen(2048);
	BIO *secret = BIO_new(BIO_s_secmem());
	BIO *open = BIO_new(BIO_s_mem());

	MUST(key && secret && open);
	MUST(i2d_PKCS8PrivateKeyInfo_bio(secret, key) > 0 &&
	     i2d_PUBKEY_bio(open, key) > 0);
	tls_bio_take(secret, pkcs8);
	tls_bio_take(open, public);
	EVP_PKEY_free(key);
}

void tls_add_number(const BIGNUM *number, struct buf *out)
{
	MUST(BN_bn2binpad(number, buf_reserve(out, IO_TLS_COORDINATE_SIZE),
			  IO_TLS_COORDINATE_SIZE) > 0);
	out->len += IO_TLS_COORDINATE_SIZE;
}

bool io_tls_key_point(struct slice key_pem, struct buf *out)
{
	EVP_PKEY *key = tls_key_of(key_pem);
	BIGNUM *x = NULL, *y = NULL;
	char curve[32];
	bool ok = key &&
		  EVP_PKEY_get_group_name(key, curve, sizeof(curve), NULL) &&
		  strcmp(curve, SN_X9_62_prime256v1) == 0 &&
		  EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_EC_PUB_X, &x) &&
		  EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_EC_PUB_Y, &y) &&
		  tls_key_can_sign(key);

	if (ok) {
		tls_add_number(x, out);
		tls_add_number(y, out);
	}
	BN_free(x);
	BN_free(y);
	EVP_PKEY_free(key);
	ERR_clear_error();
	return ok;
}

/* ES256 has the two numbers side by side, where OpenSSL gives DER. */
void tls_sign_es256(EVP_PKEY *key, struct slice text, struct buf *out)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	uint8_t der[3 * IO_TLS_COORDINATE_SIZE];
	const uint8_t *at = der;
	size_t len = sizeof(der);
	ECDSA_SIG *signature;

	MUST(context &&
	     EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key) > 0 &&
	     EVP_DigestSign(context, der, &len, text.data, text.len) > 0);
	signature = d2i_ECDSA_SIG(NULL, &at, (long)len);
	MUST(signature);
	tls_add_number(ECDSA_SIG_get0_r(signature), out);
	tls_add_number(ECDSA_SIG_get0_s(signature), out);
	ECDSA_SIG_free(signature);
	EVP_MD_CTX_free(context);
}

void io_tls_key_sign(struct slice key_pem, struct slice text, struct buf *out)
{
	EVP_PKEY *key = tls_key_of(key_pem);

	MUST(key);
	tls_sign_es256(key, text, out);
	EVP_PKEY_free(key);
}

static void request_names(X509_REQ *request, char *const *names, size_t count)
{
	STACK_OF(X509_EXTENSION) *extensions = NULL;
	GENERAL_NAMES *list = GENERAL_NAMES_new();

	MUST(list);
	for (size_t i = 0; i < count; i++) {
		GENERAL_NAME *name = a2i_GENERAL_NAME(NULL, NULL, NULL, GEN_DNS,
						      names[i], 0);

		MUST(name && sk_GENERAL_NAME_push(list, name) > 0);
	}
	/* It is critical, as the subject is empty (RFC 5280 section 4.2.1.6).
	 */
	MUST(X509V3_add1_i2d(&extensions, NID_subject_alt_name, list, 1,
			     X509V3_ADD_DEFAULT) > 0);
	MUST(X509_REQ_add_extensions(request, extensions) > 0);
	sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
	GENERAL_NAMES_free(list);
}

void io_tls_key_request(struct slice key_pem, char *const *names, size_t count,
			struct buf *out)
{
	EVP_PKEY *key = tls_key_of(key_pem);
	X509_REQ *request = X509_REQ_new();
	unsigned char *der = NULL;
	int len;

	MUST(key && request);
	request_names(request, names, count);
	MUST(X509_REQ_set_pubkey(request, key) > 0);
	MUST(X509_REQ_sign(request, key, EVP_sha256()) > 0);
	len = i2d_X509_REQ(request, &der);
	MUST(len > 0);
	buf_add(out, der, (size_t)len);
	OPENSSL_free(der);
	X509_REQ_free(request);
	EVP_PKEY_free(key);
}

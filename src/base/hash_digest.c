/*
 * Salted digests by OpenSSL (hash_digest.h).
 */
#include "base/hash_digest.h"

#include <openssl/evp.h>

#include "base/digest.h"

bool hash_digest(const char *algorithm, struct slice password,
		 struct slice salt, struct buf *out)
{
	struct buf text = { 0 };
	size_t len = 0;
	bool done;

	(void)buf_reserve(&text, password.len + salt.len + 1);
	buf_add_slice(&text, password);
	buf_add_slice(&text, salt);
	done = EVP_Q_digest(NULL, algorithm, NULL, text.data, text.len,
			    buf_reserve(out, EVP_MAX_MD_SIZE), &len) == 1;
	if (done)
		out->len += len;
	secret_fini(&text);
	return done;
}

bool hash_pbkdf2(const char *algorithm, struct slice password,
		 struct slice salt, uint32_t iterations, size_t len,
		 struct buf *out)
{
	EVP_MD *digest = EVP_MD_fetch(NULL, algorithm, NULL);
	bool done = digest &&
		    PKCS5_PBKDF2_HMAC((const char *)password.data,
				      (int)password.len, salt.data,
				      (int)salt.len, (int)iterations, digest,
				      (int)len, buf_reserve(out, len)) == 1;

	if (done)
		out->len += len;
	EVP_MD_free(digest);
	return done;
}

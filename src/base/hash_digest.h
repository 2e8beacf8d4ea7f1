/*
 * The digests that password hashes of other servers are made with.
 */
#ifndef BASE_HASH_DIGEST_H
#define BASE_HASH_DIGEST_H

#include "base/buf.h"
#include "base/slice.h"

/*
 * Appends the digest of `password` followed by `salt`. `algorithm` is OpenSSL's
 * name, such as "SHA512". False: this system forbids it, as FIPS mode does MD5.
 */
must_use bool hash_digest(const char *algorithm, struct slice password,
			  struct slice salt, struct buf *out);

/* The same for `len` bytes of PBKDF2 with the HMAC of that digest. */
must_use bool hash_pbkdf2(const char *algorithm, struct slice password,
			  struct slice salt, uint32_t iterations, size_t len,
			  struct buf *out);

#endif

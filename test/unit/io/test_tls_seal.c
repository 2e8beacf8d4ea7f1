/*
 * Secrets that only the holder of one key can read.
 */
#include <criterion/criterion.h>
#include <openssl/ec.h>
#include <openssl/pem.h>

#include "io/tls/tls_seal.h"
#include "io/tls/tls_ssl.h"

#define SECRET SLICE_LIT("the key of the certificate")

static struct buf new_key(void)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	BIO *bio = BIO_new(BIO_s_mem());
	struct buf pem = { 0 };

	cr_assert(
		PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL));
	tls_bio_take(bio, &pem);
	EVP_PKEY_free(key);
	return pem;
}

static struct buf seal_for(const struct buf *key)
{
	struct buf public_key = { 0 }, sealed = { 0 };

	cr_assert_eq(io_tls_public_key(buf_slice(key), &public_key), ERR_NONE);
	cr_assert_eq(io_tls_seal(buf_slice(&public_key), SECRET, &sealed),
		     ERR_NONE);
	buf_fini(&public_key);
	return sealed;
}

Test(tls_seal, only_the_recipient_reads_the_secret)
{
	struct buf key = new_key(), other = new_key(), out = { 0 };
	struct buf sealed = seal_for(&key), again = seal_for(&key);

	cr_assert_null(
		memmem(sealed.data, sealed.len, SECRET.data, SECRET.len));
	cr_assert(!slice_eq(buf_slice(&sealed), buf_slice(&again)));
	cr_assert_eq(io_tls_unseal(buf_slice(&other), buf_slice(&sealed), &out),
		     ERR_INVALID);
	cr_assert_eq(io_tls_unseal(buf_slice(&key), buf_slice(&sealed), &out),
		     ERR_NONE);
	cr_assert(slice_eq(buf_slice(&out), SECRET));
	cr_assert_eq(io_tls_seal(SECRET, SECRET, &out), ERR_INVALID);
	buf_fini(&key);
	buf_fini(&other);
	buf_fini(&sealed);
	buf_fini(&again);
	buf_fini(&out);
}

Test(tls_seal, any_changed_or_missing_byte_is_noticed)
{
	struct buf key = new_key(), out = { 0 };
	struct buf sealed = seal_for(&key);
	struct slice all = buf_slice(&sealed);

	for (size_t i = 0; i < sealed.len; i++) {
		cr_assert_eq(io_tls_unseal(buf_slice(&key), slice_first(all, i),
					   &out),
			     ERR_INVALID);
		sealed.data[i] ^= 1;
		cr_assert_eq(io_tls_unseal(buf_slice(&key), all, &out),
			     ERR_INVALID);
		sealed.data[i] ^= 1;
	}
	cr_assert_eq(out.len, 0);
	buf_fini(&key);
	buf_fini(&sealed);
	buf_fini(&out);
}

/*
 * Certificates and keys from PEM files (tls_file.h).
 */
#include "io/tls/tls_file.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <time.h>

#include "base/panic.h"
#include "io/root_files.h"
#include "io/sys.h"
#include "io/tls/tls_ssl.h"

static BIO *open_pem(const char *path)
{
	int fd = io_root_files_open(path);
	FILE *file;
	BIO *bio;

	if (fd < 0) {
		int errnum = errno;

		ERR_raise(ERR_LIB_SYS, errnum);
		return NULL;
	}
	file = fdopen(fd, "r");
	MUST(file);
	bio = BIO_new_fp(file, BIO_CLOSE);
	MUST(bio);
	return bio;
}

/* The certificates after the first, up to the end of the file. */
static bool use_intermediates(SSL_CTX *ctx, BIO *bio)
{
	pem_password_cb *passphrase = SSL_CTX_get_default_passwd_cb(ctx);
	unsigned long last;
	X509 *cert;

	while ((cert = PEM_read_bio_X509(bio, NULL, passphrase, NULL))) {
		if (SSL_CTX_add0_chain_cert(ctx, cert) != 1) {
			X509_free(cert);
			return false;
		}
	}
	last = ERR_peek_last_error();
	if (ERR_GET_LIB(last) != ERR_LIB_PEM ||
	    ERR_GET_REASON(last) != PEM_R_NO_START_LINE)
		return false;
	ERR_clear_error();
	return true;
}

/* Frees `bio`, which may be NULL. */
static bool use_chain(SSL_CTX *ctx, BIO *bio)
{
	X509 *cert;
	bool ok;

	if (!bio)
		return false;
	cert = PEM_read_bio_X509_AUX(bio, NULL,
				     SSL_CTX_get_default_passwd_cb(ctx), NULL);
	ok = cert && SSL_CTX_use_certificate(ctx, cert) == 1 &&
	     SSL_CTX_clear_chain_certs(ctx) == 1 && use_intermediates(ctx, bio);
	X509_free(cert);
	BIO_free(bio);
	return ok;
}

/* Likewise. */
static bool use_key(SSL_CTX *ctx, BIO *bio)
{
	EVP_PKEY *key;
	bool ok;

	if (!bio)
		return false;
	key = PEM_read_bio_PrivateKey(bio, NULL,
				      SSL_CTX_get_default_passwd_cb(ctx), NULL);
	ok = key && SSL_CTX_use_PrivateKey(ctx, key) == 1;
	EVP_PKEY_free(key);
	BIO_free(bio);
	return ok;
}

bool tls_file_use_chain(SSL_CTX *ctx, const char *path)
{
	return use_chain(ctx, open_pem(path));
}

bool tls_file_use_key(SSL_CTX *ctx, const char *path)
{
	return use_key(ctx, open_pem(path));
}

bool tls_file_use_text(SSL_CTX *ctx, struct slice pem)
{
	return use_chain(ctx, tls_bio_of(pem)) && use_key(ctx, tls_bio_of(pem));
}

void tls_error_text(struct buf *out)
{
	unsigned long code = ERR_get_error();
	const char *reason = ERR_reason_error_string(code);
	char number[32];

	if (ERR_SYSTEM_ERROR(code))
		reason = sys_text(ERR_GET_REASON(code));
	if (code != 0 && !reason) {
		ERR_error_string_n(code, number, sizeof(number));
		reason = number;
	}
	buf_add_str(out, reason ? reason : "unknown TLS error");
	ERR_clear_error();
}

uint64_t tls_time_ms(const ASN1_TIME *date)
{
	struct tm utc;
	time_t seconds;

	if (ASN1_TIME_to_tm(date, &utc) != 1)
		return 1;
	seconds = timegm(&utc);
	return seconds > 0 ? (uint64_t)seconds * 1000 : 1;
}

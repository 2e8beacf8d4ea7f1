/*
 * A context takes long to make and much memory, so the process keeps the last
 * few. A damaged PEM text gives a context that trusts nobody.
 */
#include "io/tls/tls_ca.h"

#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/panic.h"
#include "base/threads/mutex.h"
#include "io/tls/tls_ssl.h"

/* NULL if `pem` is not valid. */
static X509_STORE *store_of(struct slice pem)
{
	X509_STORE *store = X509_STORE_new();
	BIO *bio = tls_bio_of(pem);
	unsigned count = 0;
	X509 *cert;

	MUST(store);
	ERR_clear_error();
	while ((cert = PEM_read_bio_X509(bio, NULL, NULL, (char[]){ "" }))) {
		count += X509_STORE_add_cert(store, cert) == 1;
		X509_free(cert);
	}
	if (count == 0 ||
	    ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
		X509_STORE_free(store);
		store = NULL;
	}
	ERR_clear_error();
	BIO_free(bio);
	return store;
}

bool io_tls_ca_is_valid(struct slice pem)
{
	X509_STORE *store = pem.len > 0 ? store_of(pem) : NULL;
	bool valid = store != NULL;

	X509_STORE_free(store);
	return valid;
}

static struct io_tls *client_new(struct slice pem)
{
	struct buf why = { 0 };
	struct io_tls *tls;
	X509_STORE *store;

	if (pem.len == 0) {
		MUST(io_tls_client_new(NULL, &why, &tls) == ERR_NONE);
		return tls;
	}
	store = store_of(pem);
	if (!store)
		store = X509_STORE_new();
	MUST(store);
	MUST(X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN) == 1);
	return tls_client_with_store(store);
}

struct cache {
	pthread_mutex_t lock;
	unsigned next; /* the entry to replace */
	struct sha256 hashes[IO_TLS_CA_CACHED];
	struct io_tls *contexts[IO_TLS_CA_CACHED];
};

/* tidy: allow globals: a cache that no caller can observe */
static struct cache cache = { .lock = PTHREAD_MUTEX_INITIALIZER };

struct io_tls *io_tls_client_trusting(struct slice pem)
{
	struct io_tls *tls = NULL;
	struct sha256 hash;

	sha256(pem, &hash);
	mutex_lock(&cache.lock);
	for (unsigned i = 0; !tls && i < IO_TLS_CA_CACHED; i++)
		if (cache.contexts[i] && sha256_eq(&cache.hashes[i], &hash))
			tls = cache.contexts[i];
	if (!tls) {
		tls = client_new(pem);
		io_tls_unref(&cache.contexts[cache.next]);
		cache.contexts[cache.next] = tls;
		cache.hashes[cache.next] = hash;
		cache.next = (cache.next + 1) % IO_TLS_CA_CACHED;
	}
	tls = io_tls_ref(tls);
	mutex_unlock(&cache.lock);
	return tls;
}

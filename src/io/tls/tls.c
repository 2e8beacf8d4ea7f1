/*
 * Contexts from files, for servers and clients.
 *
 * An io_tls stands for a configuration; a tls_set is what its files held when
 * they were read. Reload reads a new set and puts it in the place of the old
 * one, under a lock that is held for the exchange of two pointers only. SSL
 * objects keep their set, so a handshake under way ends as it began.
 *
 * Failures: a file that is absent or no good leaves everything as it was, with
 * a text that names it.
 */
#include "io/tls/tls.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdatomic.h>

#include "base/attr.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "io/clock.h"
#include "io/sys.h"
#include "io/tls/tls_bundle.h"
#include "io/tls/tls_file.h"
#include "io/tls/tls_ssl.h"

/*
 * Forward secrecy and authenticated encryption; every client of the last ten
 * years has one of them. TLS 1.3 has only such.
 */
#define TLS12_CIPHERS "ECDHE+AESGCM:ECDHE+CHACHA20"

/* Between nodes the fastest comes first. It is as strong as their P-256 keys.
 */
#define TLS13_PEER_CIPHERS                               \
	"TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:" \
	"TLS_CHACHA20_POLY1305_SHA256"

#define TLS_ALPN_MAX 32 /* octets of our protocol's name */

/* One pair of a server; borrowed from the context that has read it. */
struct tls_identity {
	X509 *cert;
	EVP_PKEY *key;
	STACK_OF(X509) * chain;
	char *name; /* in messages; its own */
	struct io_tls_verdict verdict;
};

struct tls_set {
	atomic_uint refs;
	struct tls_tickets *tickets;
	size_t count;
	SSL_CTX *ctx[IO_TLS_PAIRS_MAX]; /* connections use the first */
	struct tls_identity identities[IO_TLS_PAIRS_MAX];
	uint8_t alpn[1 + TLS_ALPN_MAX]; /* length, name; length 0: none */
	bool names_clients;
};

struct io_tls {
	atomic_uint refs;
	bool server;
	enum io_tls_ask ask;
	char *alpn;      /* or NULL */
	char *client_ca; /* or NULL */
	struct tls_tickets *tickets;

	/* Held while files are read, and so never by a handshake. */
	pthread_mutex_t reloading;
	size_t count;
	char *cert_path[IO_TLS_PAIRS_MAX];
	char *key_path[IO_TLS_PAIRS_MAX];
	struct buf substitute; /* PEM, in place of the pair of this path: */
	struct buf substituted;

	pthread_mutex_t lock;
	struct tls_set *set; /* under `lock` */
};

/* ---- errors ---- */

static enum err tls_file_failed(const char *what, const char *path,
				struct buf *why)
{
	unsigned long code = ERR_peek_error();
	enum err err = ERR_SYSTEM_ERROR(code) ? sys_err(ERR_GET_REASON(code))
					      : ERR_INVALID;

	buf_printf(why, "cannot use %s %s: ", what, path);
	tls_error_text(why);
	return err;
}

/* ---- names and keys of certificates ---- */

void tls_x509_key_hash(const X509 *cert, struct sha256 *hash_r)
{
	unsigned char *der = NULL;
	int len = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(cert), &der);

	if (len <= 0)
		PANIC("a parsed certificate has no key");
	sha256(slice_of(der, (size_t)len), hash_r);
	OPENSSL_free(der);
}

/* The first host name of a certificate: where its pair belongs. */
static bool tls_first_name(X509 *cert, struct buf *name_r)
{
	GENERAL_NAMES *names =
		X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
	bool found = false;

	for (int i = 0; !found && i < sk_GENERAL_NAME_num(names); i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

		if (name->type != GEN_DNS)
			continue;
		buf_add(name_r, ASN1_STRING_get0_data(name->d.dNSName),
			(size_t)ASN1_STRING_length(name->d.dNSName));
		found = true;
	}
	GENERAL_NAMES_free(names);
	return found;
}

static bool tls_same_name(X509 *a, X509 *b)
{
	struct buf name_a = { 0 }, name_b = { 0 };
	bool same = tls_first_name(a, &name_a) && tls_first_name(b, &name_b) &&
		    slice_eq_nocase(buf_slice(&name_a), buf_slice(&name_b));

	buf_fini(&name_a);
	buf_fini(&name_b);
	return same;
}

/* ---- a context ---- */

static SSL_CTX *tls_ctx_new(const SSL_METHOD *method)
{
	SSL_CTX *ctx = SSL_CTX_new(method);

	MUST(ctx);
	MUST(SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) == 1);
	MUST(SSL_CTX_set_cipher_list(ctx, TLS12_CIPHERS) == 1);
	/* A peer that just closes is common; IMAP counts its octets itself. */
	SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION |
					 SSL_OP_NO_COMPRESSION |
					 SSL_OP_CIPHER_SERVER_PREFERENCE |
					 SSL_OP_PRIORITIZE_CHACHA |
					 SSL_OP_IGNORE_UNEXPECTED_EOF);
	/*
	 * An idle connection has no buffers; what waits may move (outq). The
	 * chain is in the file of the certificate: it is not looked for in the
	 * system's directories, at each handshake, on a loop.
	 */
	SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS |
				      SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
				      SSL_MODE_NO_AUTO_CHAIN);
	SSL_CTX_set_read_ahead(ctx, 1);
	SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_default_passwd_cb(ctx, tls_refuse_passphrase);
	return ctx;
}

/* `verdict_r` may be NULL. */
static enum err tls_ctx_load(SSL_CTX *ctx, const char *cert, const char *key,
			     struct buf *why, struct io_tls_verdict *verdict_r)
{
	struct buf chain_text = { 0 }, key_text = { 0 };
	enum err err = tls_file_read("certificate", cert, why, &chain_text);

	if (!err)
		err = tls_file_read("key", key, why, &key_text);
	if (!err)
		err = tls_use_texts(
			ctx,
			&(struct io_tls_text){ cert, buf_slice(&chain_text) },
			&(struct io_tls_text){ key, buf_slice(&key_text) }, why,
			verdict_r);
	secret_fini(&chain_text);
	secret_fini(&key_text);
	return err;
}

/* Any certificate will do: the caller compares its key. */
static int tls_accept_any(unused_arg X509_STORE_CTX *store,
			  unused_arg void *arg)
{
	return 1;
}

/* Any will do; whether it is good for a name is remembered with the session. */
static int tls_check_client(X509_STORE_CTX *store, unused_arg void *arg)
{
	(void)X509_verify_cert(store);
	return 1;
}

static int tls_verify_mode(enum io_tls_ask ask)
{
	switch (ask) {
	case IO_TLS_ASK_NOTHING:
		return SSL_VERIFY_NONE;
	case IO_TLS_ASK_CERT:
		return SSL_VERIFY_PEER;
	case IO_TLS_NEED_CERT:
		return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
	}
	PANIC("io_tls_ask %d", (int)ask);
}

/*
 * RFC 7301 section 3.2: who offers protocols but not ours is refused, so that
 * a browser cannot be made to talk to us (ALPACA).
 */
static int tls_select_alpn(unused_arg SSL *ssl, const unsigned char **out_r,
			   unsigned char *len_r, const unsigned char *in,
			   unsigned int in_len, void *arg)
{
	const struct tls_set *set = arg;

	for (unsigned at = 0; at < in_len; at += 1U + in[at]) {
		if (in[at] != set->alpn[0] ||
		    memcmp(in + at + 1, set->alpn + 1, in[at]) != 0)
			continue;
		*out_r = in + at + 1;
		*len_r = in[at];
		return SSL_TLSEXT_ERR_OK;
	}
	return SSL_TLSEXT_ERR_ALERT_FATAL;
}

/* False: no certificate has the name, and the connection keeps the default. */
static bool tls_offer_matches(SSL *ssl, const struct tls_set *set,
			      const char *name, unsigned flags)
{
	bool found = false;

	for (size_t i = 0; i < set->count; i++) {
		const struct tls_identity *one = &set->identities[i];

		if (X509_check_host(one->cert, name, 0, flags, NULL) != 1)
			continue;
		if (!found)
			SSL_certs_clear(ssl);
		found = true;
		if (SSL_use_cert_and_key(ssl, one->cert, one->key, one->chain,
					 0) != 1)
			ERR_clear_error(); /* it has one of this kind */
	}
	return found;
}

static int tls_select_name(SSL *ssl, unused_arg int *alert_r, void *arg)
{
	const struct tls_set *set = arg;
	const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);

	if (name && set->count > 1 &&
	    !tls_offer_matches(ssl, set, name, X509_CHECK_FLAG_NO_WILDCARDS))
		(void)tls_offer_matches(ssl, set, name,
					X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
	return SSL_TLSEXT_ERR_OK;
}

static SSL_CTX *tls_server_ctx(const struct io_tls *tls, struct tls_set *set)
{
	static const unsigned char id[] = "murder";
	SSL_CTX *ctx = tls_ctx_new(TLS_server_method());

	if (tls->ask == IO_TLS_NEED_CERT)
		MUST(SSL_CTX_set_ciphersuites(ctx, TLS13_PEER_CIPHERS) == 1);
	SSL_CTX_set_verify(ctx, tls_verify_mode(tls->ask), NULL);
	SSL_CTX_set_cert_verify_callback(ctx, tls_accept_any, NULL);
	MUST(SSL_CTX_set_session_id_context(ctx, id, sizeof(id) - 1) == 1);
	SSL_CTX_set_tlsext_servername_callback(ctx, tls_select_name);
	SSL_CTX_set_tlsext_servername_arg(ctx, set);
	if (set->alpn[0] > 0)
		SSL_CTX_set_alpn_select_cb(ctx, tls_select_alpn, set);
	tls_tickets_use(set->tickets, ctx);
	return ctx;
}

/* A certificate that is no good any more must not live on in a ticket. */
static enum err tls_clients_load(SSL_CTX *ctx, const char *path,
				 struct buf *why)
{
	ERR_clear_error();
	if (SSL_CTX_load_verify_file(ctx, path) != 1)
		return tls_file_failed("CA", path, why);
	SSL_CTX_set_client_CA_list(ctx, SSL_load_client_CA_file(path));
	SSL_CTX_set_cert_verify_callback(ctx, tls_check_client, NULL);
	SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET);
	MUST(SSL_CTX_set_num_tickets(ctx, 0) == 1);
	return ERR_NONE;
}

/* ---- sets ---- */

static struct tls_set *tls_set_new(const struct io_tls *tls)
{
	struct tls_set *set = mem_zalloc(1, sizeof(*set));
	const char *alpn = tls->alpn ? tls->alpn : "";

	MUST(strlen(alpn) <= TLS_ALPN_MAX);
	atomic_init(&set->refs, 1);
	set->tickets = tls_tickets_ref(tls->tickets);
	set->names_clients = tls->client_ca != NULL;
	set->alpn[0] = (uint8_t)strlen(alpn);
	memcpy(set->alpn + 1, alpn, strlen(alpn));
	return set;
}

void tls_set_unref(struct tls_set **setp)
{
	struct tls_set *set = *setp;

	*setp = NULL;
	if (!set || atomic_fetch_sub(&set->refs, 1) > 1)
		return;
	for (size_t i = 0; i < set->count; i++) {
		SSL_CTX_free(set->ctx[i]);
		mem_free(set->identities[i].name);
	}
	tls_tickets_unref(&set->tickets);
	mem_free(set);
}

/* A pair with the name of the first one is a default too, for its kind. */
static void tls_set_add(struct tls_set *set, SSL_CTX *ctx, const char *name)
{
	struct tls_identity *one = &set->identities[set->count];

	set->ctx[set->count++] = ctx;
	one->name = mem_dup(name, strlen(name));
	one->cert = SSL_CTX_get0_certificate(ctx);
	one->key = SSL_CTX_get0_privatekey(ctx);
	(void)SSL_CTX_get0_chain_certs(ctx, &one->chain);
	if (set->count > 1 &&
	    tls_same_name(set->identities[0].cert, one->cert) &&
	    SSL_CTX_use_cert_and_key(set->ctx[0], one->cert, one->key,
				     one->chain, 0) != 1)
		ERR_clear_error(); /* it has one of this kind */
}

static bool tls_is_substituted(const struct io_tls *tls, size_t pair)
{
	return slice_eq(slice_str(tls->cert_path[pair]),
			buf_slice(&tls->substituted));
}

static const char *tls_pair_name(const struct io_tls *tls, size_t pair)
{
	return tls->substitute.len > 0 && tls_is_substituted(tls, pair)
		       ? "the cluster's chain"
		       : tls->cert_path[pair];
}

static enum err tls_pair_load(const struct io_tls *tls, size_t pair,
			      SSL_CTX *ctx, struct buf *why,
			      struct io_tls_verdict *verdict_r)
{
	const struct io_tls_text text = { tls_pair_name(tls, pair),
					  buf_slice(&tls->substitute) };

	if (tls->substitute.len == 0 || !tls_is_substituted(tls, pair))
		return tls_ctx_load(ctx, tls->cert_path[pair],
				    tls->key_path[pair], why, verdict_r);
	return tls_use_texts(ctx, &text, &text, why, verdict_r);
}

static enum err tls_server_read(const struct io_tls *tls, struct buf *why,
				struct tls_set **set_r)
{
	struct tls_set *set = tls_set_new(tls);

	for (size_t i = 0; i < tls->count; i++) {
		SSL_CTX *ctx = tls_server_ctx(tls, set);
		enum err err = tls_pair_load(tls, i, ctx, why,
					     &set->identities[i].verdict);

		if (err == ERR_NONE && tls->client_ca)
			err = tls_clients_load(ctx, tls->client_ca, why);
		if (err != ERR_NONE) {
			SSL_CTX_free(ctx);
			tls_set_unref(&set);
			return err;
		}
		tls_set_add(set, ctx, tls_pair_name(tls, i));
	}
	*set_r = set;
	return ERR_NONE;
}

/* The server must have the pinned key, or stand up to the usual checks. */
static int tls_check_server(X509_STORE_CTX *store, unused_arg void *arg)
{
	const SSL *ssl = X509_STORE_CTX_get_ex_data(
		store, SSL_get_ex_data_X509_STORE_CTX_idx());
	const struct tls_pins *pins = SSL_get_app_data(ssl);
	struct sha256 hash;

	if (!pins)
		return X509_verify_cert(store);
	tls_x509_key_hash(X509_STORE_CTX_get0_cert(store), &hash);
	if (pins->any || sha256_eq(&pins->hash[0], &hash) ||
	    sha256_eq(&pins->hash[1], &hash))
		return 1;
	X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
	return 0;
}

static enum err tls_client_read(const struct io_tls *tls, struct buf *why,
				struct tls_set **set_r)
{
	struct tls_set *set = tls_set_new(tls);
	SSL_CTX *ctx = tls_ctx_new(TLS_client_method());
	enum err err = ERR_NONE;

	set->ctx[set->count++] = ctx;
	SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_cert_verify_callback(ctx, tls_check_server, NULL);
	(void)SSL_CTX_set_default_verify_paths(ctx);
	if (tls->count > 0)
		err = tls_ctx_load(ctx, tls->cert_path[0], tls->key_path[0],
				   why, NULL);
	if (err != ERR_NONE)
		tls_set_unref(&set);
	*set_r = set;
	return err;
}

/* ---- io_tls ---- */

static void tls_set_paths(struct io_tls *tls, const struct io_tls_pair *pairs,
			  size_t count)
{
	MUST(count <= IO_TLS_PAIRS_MAX);
	for (size_t i = 0; i < tls->count; i++) {
		mem_free(tls->cert_path[i]);
		mem_free(tls->key_path[i]);
	}
	tls->count = count;
	for (size_t i = 0; i < count; i++) {
		const char *cert = pairs[i].cert_path;
		const char *key = pairs[i].key_path;

		tls->cert_path[i] = mem_dup(cert, strlen(cert));
		tls->key_path[i] = mem_dup(key, strlen(key));
	}
}

static struct io_tls *tls_new(bool server, const struct io_tls_pair *pairs,
			      size_t count)
{
	struct io_tls *tls = mem_zalloc(1, sizeof(*tls));

	atomic_init(&tls->refs, 1);
	tls->server = server;
	tls_set_paths(tls, pairs, count);
	tls->tickets = tls_tickets_new();
	mutex_init(&tls->lock);
	mutex_init(&tls->reloading);
	return tls;
}

struct io_tls *io_tls_ref(struct io_tls *tls)
{
	atomic_fetch_add(&tls->refs, 1);
	return tls;
}

void io_tls_unref(struct io_tls **tlsp)
{
	struct io_tls *tls = *tlsp;

	*tlsp = NULL;
	if (!tls || atomic_fetch_sub(&tls->refs, 1) > 1)
		return;
	tls_set_unref(&tls->set);
	tls_tickets_unref(&tls->tickets);
	tls_set_paths(tls, NULL, 0);
	mem_free(tls->alpn);
	mem_free(tls->client_ca);
	secret_fini(&tls->substitute);
	buf_fini(&tls->substituted);
	mutex_fini(&tls->reloading);
	mutex_fini(&tls->lock);
	mem_free(tls);
}

/* Under `reloading`. */
static enum err tls_reload(struct io_tls *tls, struct buf *why)
{
	struct tls_set *set = NULL, *old;
	enum err err = tls->server ? tls_server_read(tls, why, &set)
				   : tls_client_read(tls, why, &set);

	if (err != ERR_NONE)
		return err;
	mutex_lock(&tls->lock);
	old = tls->set;
	tls->set = set;
	mutex_unlock(&tls->lock);
	tls_set_unref(&old);
	return ERR_NONE;
}

enum err io_tls_reload(struct io_tls *tls, struct buf *why)
{
	enum err err;

	mutex_lock(&tls->reloading);
	err = tls_reload(tls, why);
	mutex_unlock(&tls->reloading);
	return err;
}

uint64_t io_tls_expires_ms(struct io_tls *tls)
{
	uint64_t first_ms = UINT64_MAX;

	MUST(tls->server);
	mutex_lock(&tls->lock);
	for (size_t i = 0; i < tls->set->count; i++) {
		uint64_t ms = tls->set->identities[i].verdict.expires_ms;

		if (ms < first_ms)
			first_ms = ms;
	}
	mutex_unlock(&tls->lock);
	return first_ms;
}

unsigned io_tls_describe(struct io_tls *tls, uint64_t now_ms, unsigned findings,
			 struct buf *out)
{
	unsigned found = 0;

	MUST(tls->server);
	mutex_lock(&tls->lock);
	for (size_t i = 0; i < tls->set->count; i++) {
		const struct tls_identity *one = &tls->set->identities[i];

		found |= io_tls_verdict_describe(&one->verdict, one->name,
						 now_ms, findings, out);
	}
	mutex_unlock(&tls->lock);
	return found;
}

enum err io_tls_reload_pairs(struct io_tls *tls,
			     const struct io_tls_pair *pairs, size_t count,
			     struct buf *why)
{
	enum err err;

	mutex_lock(&tls->reloading);
	tls_set_paths(tls, pairs, count);
	err = tls_reload(tls, why);
	mutex_unlock(&tls->reloading);
	return err;
}

enum err io_tls_substitute(struct io_tls *tls, const char *cert_path,
			   struct slice pem, struct buf *why)
{
	enum err err = ERR_NONE;
	bool is_used = false;

	MUST(tls->server);
	mutex_lock(&tls->reloading);
	secret_fini(&tls->substitute);
	buf_add_slice(&tls->substitute, pem);
	buf_clear(&tls->substituted);
	buf_add_str(&tls->substituted, cert_path);
	for (size_t i = 0; i < tls->count; i++)
		is_used |= tls_is_substituted(tls, i);
	if (is_used)
		err = tls_reload(tls, why);
	mutex_unlock(&tls->reloading);
	return err;
}

void io_tls_export_tickets(struct io_tls *tls, struct buf *out)
{
	tls_tickets_export(tls->tickets, clock_mono_ms(io_clock()), out);
}

enum err io_tls_import_tickets(struct io_tls *tls, struct slice keys)
{
	return tls_tickets_import(tls->tickets, clock_mono_ms(io_clock()),
				  keys);
}

/* The first reading of the files; without it there is no io_tls. */
static enum err tls_load(struct io_tls *tls, struct buf *why,
			 struct io_tls **tls_r)
{
	enum err err = io_tls_reload(tls, why);

	if (err != ERR_NONE)
		io_tls_unref(&tls);
	*tls_r = tls;
	return err;
}

enum err io_tls_server_new(const struct io_tls_server_config *config,
			   struct buf *why, struct io_tls **tls_r)
{
	struct io_tls *tls;

	MUST(config->count > 0);
	MUST(!config->client_ca || config->ask != IO_TLS_ASK_NOTHING);
	tls = tls_new(true, config->pairs, config->count);
	tls->ask = config->ask;
	if (config->alpn)
		tls->alpn = mem_dup(config->alpn, strlen(config->alpn));
	if (config->client_ca)
		tls->client_ca =
			mem_dup(config->client_ca, strlen(config->client_ca));
	return tls_load(tls, why, tls_r);
}

enum err io_tls_client_new(const struct io_tls_pair *pair, struct buf *why,
			   struct io_tls **tls_r)
{
	return tls_load(tls_new(false, pair, pair ? 1 : 0), why, tls_r);
}

struct io_tls *tls_client_with_store(X509_STORE *store)
{
	struct io_tls *tls = tls_new(false, NULL, 0);
	SSL_CTX *ctx = tls_ctx_new(TLS_client_method());

	SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_cert_store(ctx, store);
	tls->set = tls_set_new(tls);
	tls->set->ctx[tls->set->count++] = ctx;
	return tls;
}

SSL *tls_ssl_new(struct io_tls *tls, struct tls_set **set_r)
{
	struct tls_set *set;
	SSL *ssl;

	mutex_lock(&tls->lock);
	set = tls->set;
	atomic_fetch_add(&set->refs, 1);
	mutex_unlock(&tls->lock);
	ssl = SSL_new(set->ctx[0]);
	MUST(ssl);
	if (tls->server)
		SSL_set_accept_state(ssl);
	else
		SSL_set_connect_state(ssl);
	*set_r = set;
	return ssl;
}

bool tls_set_names_clients(const struct tls_set *set)
{
	return set->names_clients;
}

void tls_ssl_pin(SSL *ssl, const struct tls_pins *pins)
{
	/* OpenSSL's pointer is not const; nobody writes through it. */
	MUST(SSL_set_app_data(ssl, (void *)(uintptr_t)pins) == 1);
}

enum err io_tls_key_hash(const char *cert_path, struct buf *why,
			 struct sha256 *hash_r)
{
	SSL_CTX *ctx = tls_ctx_new(TLS_client_method());
	enum err err = ERR_NONE;

	ERR_clear_error();
	if (SSL_CTX_use_certificate_chain_file(ctx, cert_path) == 1)
		tls_x509_key_hash(SSL_CTX_get0_certificate(ctx), hash_r);
	else
		err = tls_file_failed("certificate", cert_path, why);
	SSL_CTX_free(ctx);
	return err;
}

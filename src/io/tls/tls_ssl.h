/*
 * The TLS contexts as OpenSSL sees them, for io/ only.
 */
#ifndef IO_TLS_SSL_H
#define IO_TLS_SSL_H

#include <openssl/ssl.h>

#include "base/buf.h"
#include "io/tls/tls.h"

/*
 * What was read from the files at one time: a context for each name. A
 * connection keeps the set of its handshake, reload makes a new one.
 */
struct tls_set;

/* A connection of the newest set, and a reference to the set. */
SSL *tls_ssl_new(struct io_tls *tls, struct tls_set **set_r);

/* A client context that trusts `store`, which it takes over. Never reload it.
 */
struct io_tls *tls_client_with_store(X509_STORE *store);

/* Were the certificates of clients checked against CAs? */
bool tls_set_names_clients(const struct tls_set *set);

/* Hashes one of which the server's key must have. */
struct tls_pins {
	struct sha256 hash[2];
	bool any; /* every key will do */
};

/* `pins` are borrowed for the SSL's life. */
void tls_ssl_pin(SSL *ssl, const struct tls_pins *pins);

/* *setp becomes NULL; NULL is allowed. */
void tls_set_unref(struct tls_set **setp);

/* Appends what OpenSSL says about its first error, and forgets them all. */
void tls_error_text(struct buf *out);

/* SHA-256 of the certificate's SubjectPublicKeyInfo. */
void tls_x509_key_hash(const X509 *cert, struct sha256 *hash_r);

/* Milliseconds since 1970; 1 for a date that is malformed or earlier. */
uint64_t tls_time_ms(const ASN1_TIME *date);

/* ---- PEM in memory (tls_bundle.c) ---- */

struct io_tls_text;
struct io_tls_verdict;

/*
 * Reads a certificate and its key as io_tls_bundle_make does, but of any size,
 * and gives them to `ctx`. `verdict_r` may be NULL. ERR_INVALID.
 */
must_use enum err tls_use_texts(SSL_CTX *ctx, const struct io_tls_text *chain,
				const struct io_tls_text *key, struct buf *why,
				struct io_tls_verdict *verdict_r);

/* tls_verdict.c: the server's certificate is the first. Blocks. */
void tls_judge(STACK_OF(X509) * all, struct io_tls_verdict *verdict_r);

/* For reading `text`, which it borrows. */
BIO *tls_bio_of(struct slice text);

/* Appends what was written to a BIO in memory, and frees that. */
void tls_bio_take(BIO *bio, struct buf *out);

/* A pem_password_cb. Nobody is there to type a passphrase. */
int tls_refuse_passphrase(char *out, int size, int writing, void *arg);

/* The first private key in the text, or NULL. */
EVP_PKEY *tls_key_of(struct slice pem);

/* A damaged key can still have the right public half. */
bool tls_key_can_sign(EVP_PKEY *key);

/* ---- keys (tls_key.c) ---- */

/* Appends a number of P-256: IO_TLS_COORDINATE_SIZE bytes. */
void tls_add_number(const BIGNUM *number, struct buf *out);

/* io_tls_key_sign with a parsed key. */
void tls_sign_es256(EVP_PKEY *key, struct slice text, struct buf *out);

/* ---- tickets (tls_ticket.c) ---- */

/* Keys that seal session tickets; shared by all sets of an io_tls. */
struct tls_tickets;

/* New random keys, one reference. */
struct tls_tickets *tls_tickets_new(void);
struct tls_tickets *tls_tickets_ref(struct tls_tickets *tickets);

/* *ticketsp becomes NULL; the last reference clears the keys. */
void tls_tickets_unref(struct tls_tickets **ticketsp);

/* io_tls_export_tickets and io_tls_import_tickets, at a monotonic time. */
void tls_tickets_export(struct tls_tickets *tickets, uint64_t now_ms,
			struct buf *out);
must_use enum err tls_tickets_import(struct tls_tickets *tickets,
				     uint64_t now_ms, struct slice keys);

/* Tickets of `ctx` are sealed with these keys, which must outlive it. */
void tls_tickets_use(struct tls_tickets *tickets, SSL_CTX *ctx);

#endif

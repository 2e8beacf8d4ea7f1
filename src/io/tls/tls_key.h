/*
 * P-256 keys in PEM format, and what ACME signs with them; RSA keys for DKIM.
 * No I/O.
 */
#ifndef IO_TLS_KEY_H
#define IO_TLS_KEY_H

#include "base/buf.h"

#define IO_TLS_COORDINATE_SIZE 32

/* Appends a new private key. */
void io_tls_key_make(struct buf *out);

/* Appends the halves of a new key of 2048 bits, as DER. For a worker. */
void io_tls_key_make_rsa(struct buf *pkcs8, struct buf *public);

/* Appends x and y of the public key. False: it is no such private key. */
bool io_tls_key_point(struct slice key_pem, struct buf *out);

/* Appends an ES256 signature (RFC 7518 section 3.4). The key is valid. */
void io_tls_key_sign(struct slice key_pem, struct slice text, struct buf *out);

/* Appends a certificate request for host names, as DER. The key is valid. */
void io_tls_key_request(struct slice key_pem, char *const *names, size_t count,
			struct buf *out);

#endif

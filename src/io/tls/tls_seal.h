/*
 * Encrypts a secret for the holder of one elliptic-curve key, such as a node's
 * key for links. It does not prove who the sender is. No I/O.
 */
#ifndef IO_TLS_SEAL_H
#define IO_TLS_SEAL_H

#include "base/buf.h"
#include "base/err.h"

#define IO_TLS_PUBLIC_KEY_MAX 255 /* bytes of a SubjectPublicKeyInfo */

/*
 * Appends the SubjectPublicKeyInfo of a private key in PEM format. Its SHA-256
 * is that of io_tls_key_hash. ERR_INVALID.
 */
must_use enum err io_tls_public_key(struct slice key_pem, struct buf *out);

/* Appends the encrypted `secret`. ERR_INVALID: a bad `public_key`. */
must_use enum err io_tls_seal(struct slice public_key, struct slice secret,
			      struct buf *out);

/* Appends the secret. ERR_INVALID: it is for another key, or was changed. */
must_use enum err io_tls_unseal(struct slice key_pem, struct slice sealed,
				struct buf *out);

#endif

/*
 * Shrinks the SSL object of a connection that is not in use.
 *
 * OpenSSL's connection object takes 7.6 KB in version 3.0, and most of it is
 * zeroes. It is therefore allocated on pages of its own. Packing copies its
 * non-zero words to the heap and returns the pages to the kernel; unpacking
 * restores the same bytes at the same address. The layout stays opaque. Only
 * calls on the object touch it, so the caller unpacks it before each call.
 */
#ifndef IO_TLS_REST_H
#define IO_TLS_REST_H

#include <openssl/ssl.h>
#include <stdbool.h>

struct tls_packed;

/*
 * Installs the allocator. It must precede every other use of OpenSSL in the
 * process; otherwise it has no effect, and no object can be packed.
 */
void tls_rest_init(void);

/* SSL_new. *packs_r: the object has pages of its own, and may be packed. */
SSL *tls_rest_new(SSL_CTX *ctx, bool *packs_r);

/* SSL_free, for an object that is not packed. `packs`: from tls_rest_new. */
void tls_rest_free(SSL *ssl, bool packs);

/* The object must not be used until it is unpacked. */
struct tls_packed *tls_rest_pack(SSL *ssl);

/* Frees *packedp, which becomes NULL. */
void tls_rest_unpack(SSL *ssl, struct tls_packed **packedp);

#endif

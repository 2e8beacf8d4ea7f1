/*
 * A certificate with its chain and its key, checked and in memory.
 */
#ifndef IO_TLS_BUNDLE_H
#define IO_TLS_BUNDLE_H

#include "io/tls/tls_verdict.h"

#define IO_TLS_BUNDLE_MAX (32 << 10) /* bytes of `pem` */

/* Zeroed: there is none. */
struct io_tls_bundle {
	struct buf pem; /* the certificate, its issuers in order, the key */
	struct sha256 digest;      /* of all its certificates */
	struct sha256 fingerprint; /* of the first one */
	uint64_t starts_ms;        /* since 1970 */
	uint64_t expires_ms;
	struct buf names;   /* of hosts, separated by spaces; printable ASCII */
	struct buf issuer;  /* likewise ASCII */
	struct buf cert_id; /* RFC 9773 section 4.1; empty: it has none */
	struct io_tls_verdict verdict;
};

/* PEM text, and what an error calls it. */
struct io_tls_text {
	const char *name;
	struct slice text;
};

/*
 * Both may be the same text. The certificates may be in any order, and other
 * text, indentation, any line ends, a byte order mark and UTF-16 are accepted.
 * The caller acts on the verdict. It blocks, as it reads the system's roots.
 *
 * ERR_INVALID, ERR_LIMIT: `why` names the text and the reason.
 */
must_use enum err io_tls_bundle_make(const struct io_tls_text *chain,
				     const struct io_tls_text *key,
				     struct buf *why,
				     struct io_tls_bundle *bundle_r);

/* Wipes the key, and leaves the bundle zeroed. */
void io_tls_bundle_fini(struct io_tls_bundle *bundle);

/*
 * From now on, a server uses the `pem` of a bundle in place of any pair whose
 * certificate is `cert_path`. An empty `pem` ends that. If the server has such
 * a pair, this is also an io_tls_reload, with its errors. Any thread.
 */
must_use enum err io_tls_substitute(struct io_tls *tls, const char *cert_path,
				    struct slice pem, struct buf *why);

#endif

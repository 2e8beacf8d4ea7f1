/*
 * Client contexts that trust given CAs, for connections to other servers.
 */
#ifndef IO_TLS_CA_H
#define IO_TLS_CA_H

#include "base/slice.h"
#include "io/tls/tls.h"

#define IO_TLS_CA_CACHED 64 /* contexts kept for reuse */

/* Whether `pem` has at least one certificate, and no damaged one. */
bool io_tls_ca_is_valid(struct slice pem);

/*
 * A reference to a client context that trusts only the certificates in `pem`,
 * or the system's CAs if that is empty. A certificate need not be a root.
 * Connections with the same `pem` share one context. Any thread.
 */
struct io_tls *io_tls_client_trusting(struct slice pem);

#endif

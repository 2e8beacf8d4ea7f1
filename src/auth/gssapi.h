/*
 * A GSSAPI exchange (RFC 4752), between a protocol core and the login service.
 *
 * Kerberos reads files, so a core only carries the messages. Each response of
 * the client becomes a login attempt that points to this struct. All but the
 * last are `early`, and the login service answers them with a challenge.
 */
#ifndef AUTH_GSSAPI_H
#define AUTH_GSSAPI_H

#include "base/buf.h"

struct kerberos_context;

/* A line with Active Directory's largest ticket, 48,000 bytes, in base64. */
#define GSSAPI_LINE_MAX (64 * 1024)

struct auth_gssapi {
	struct buf response; /* decoded */

	/* Set by the login service. */
	struct buf challenge; /* in base64 */
	bool is_last;         /* the next response ends the exchange */
	struct kerberos_context *context;
	void (*free_context)(struct kerberos_context *context);
};

#endif

/*
 * The server's side of the SASL mechanism GSSAPI (RFC 4752), by MIT Kerberos.
 *
 * It offers no security layer, as TLS protects the connection. The functions
 * read files, so they are for workers. They never contact the KDC.
 */
#ifndef SERVER_SSO_KERBEROS_H
#define SERVER_SSO_KERBEROS_H

#include "auth/gssapi.h"
#include "base/err.h"
#include "node/settings/settings.h"

#define KERBEROS_PROOFS 256

/* Zeroed at first. Digests of the keys that have opened a ticket; any thread.
 */
struct kerberos_proofs {
	_Atomic uint32_t keys[KERBEROS_PROOFS];
};

struct kerberos_identity {
	struct slice account; /* empty: the exchange goes on */
	struct slice authzid; /* for whom the client acts; may be empty */
	bool is_mapped;       /* kerberos.map_file names the account */
};

/*
 * Takes the client's response, and sets either a challenge or the identity,
 * which borrows from `gssapi`. `protocol` is the name in the log, such as
 * "pop3". An error appends its reason to `why`. Only ERR_AUTH is the client's
 * fault. ERR_STALE: the keytab lacks the key that the ticket names, or has one
 * that has never opened a ticket; a forger can cause that too. ERR_IO: the
 * replay cache has failed. ERR_UNAVAILABLE.
 */
must_use enum err kerberos_step(const struct settings_kerberos *settings,
				struct kerberos_proofs *proofs,
				const char *protocol,
				struct auth_gssapi *gssapi,
				struct kerberos_identity *identity_r,
				struct buf *why);

/* Checks that the keytab, the realm and the map file can be used. */
must_use enum err kerberos_probe(const struct settings_kerberos *settings,
				 struct buf *why);

/* Checks that a response which got ERR_STALE or ERR_IO no longer does. */
must_use enum err
kerberos_probe_ticket(const struct settings_kerberos *settings,
		      struct kerberos_proofs *proofs, const char *protocol,
		      struct slice response, struct buf *why);

#endif

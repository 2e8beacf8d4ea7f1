/*
 * The names of Kerberos principals, as the library prints them:
 * jane@EXAMPLE.ORG, or imap/host.example.org@EXAMPLE.ORG. Results borrow from
 * the arguments.
 */
#ifndef AUTH_PRINCIPAL_H
#define AUTH_PRINCIPAL_H

#include "base/buf.h"

/* False: it has an instance, an escaped character or a '*', or is malformed. */
must_use bool principal_split_user(struct slice principal, struct slice *user_r,
				   struct slice *realm_r);

/* Appends user@realm, with the realm in lower case. */
void principal_add_address(struct slice user, struct slice realm,
			   struct buf *out);

/*
 * Looks a principal up in lines of "PRINCIPAL USER"; the first match counts.
 * Returns 0, or the number of a malformed line. `user_r` is empty then, and if
 * nothing matches.
 */
must_use unsigned principal_map(struct slice file, struct slice principal,
				struct slice *user_r);

#endif

/*
 * The client's message of OAUTHBEARER (RFC 7628 section 3.1), and of XOAUTH2,
 * its forerunner from Google.
 */
#ifndef AUTH_BEARER_H
#define AUTH_BEARER_H

#include "base/attr.h"
#include "base/slice.h"

/* Borrowed from the message. */
struct auth_bearer {
	struct slice user;  /* may be empty; a saslname in OAUTHBEARER */
	struct slice token; /* empty: the client only wants to see the error */
};

/* False: the message is malformed. */
must_use bool auth_bearer_parse(struct slice message, bool is_xoauth2,
				struct auth_bearer *bearer_r);

#endif

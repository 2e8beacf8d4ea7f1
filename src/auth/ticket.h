/*
 * The ticket inside a client's first GSSAPI response (RFC 4121 section 4.1).
 */
#ifndef AUTH_TICKET_H
#define AUTH_TICKET_H

#include "base/slice.h"

/* The Ticket of RFC 4120 in DER, borrowed. Empty if `token` is malformed. */
struct slice ticket_find(struct slice token);

#endif

/*
 * ASCII forms of addresses and replies, for a relay without SMTPUTF8. Pure.
 */
#ifndef SERVER_SIEVE_DOWNGRADE_H
#define SERVER_SIEVE_DOWNGRADE_H

#include "base/buf.h"

/* Appends the ASCII form. False, with `out` unchanged, if there is none. */
bool downgrade_address(struct slice address, struct buf *out);

/* Appends a message from sieve/compose.c, with its header in ASCII. */
void downgrade_reply(struct slice message, struct buf *out);

#endif

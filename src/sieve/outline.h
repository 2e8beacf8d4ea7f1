/*
 * What a compiled script refers to, without running it.
 */
#ifndef SIEVE_OUTLINE_H
#define SIEVE_OUTLINE_H

#include "sieve/sieve.h"

/*
 * Appends the constant names of the mailboxes that "fileinto" expects to exist,
 * and of the personal scripts that are included. Each is ended by a 0 byte.
 */
void sieve_outline(const struct sieve_script *script, struct buf *mailboxes,
		   struct buf *includes);

/*
 * Appends the constant addresses of "redirect" and "notify", each ended by a 0
 * byte. True: it also sends to an address that it computes.
 */
bool sieve_outline_recipients(const struct sieve_script *script,
			      struct buf *out);

#endif

/*
 * A message from the server itself, composed like the replies of scripts.
 */
#ifndef SIEVE_PLAIN_MESSAGE_H
#define SIEVE_PLAIN_MESSAGE_H

#include "sieve/sieve.h"

/* Appends a text message from env->postmaster. */
void sieve_compose_plain(struct slice to, struct slice subject,
			 struct slice text, const struct sieve_reply_env *env,
			 struct buf *out);

#endif

/*
 * The spellings of PBKDF2 hashes (RFC 8018), for hash.c:
 *
 *   Dovecot           {PBKDF2}$1$salt$iterations$hex
 *   OpenLDAP, 389 DS  {PBKDF2-SHA512}iterations$base64$base64
 *   older 389 DS      {PBKDF2_SHA256}base64 of iterations, salt and digest
 *   Passlib           $pbkdf2-sha256$iterations$base64$base64
 *   Django            pbkdf2_sha256$iterations$salt$base64
 */
#ifndef AUTH_HASH_PBKDF2_H
#define AUTH_HASH_PBKDF2_H

#include "auth/hash.h"

/* Does the text start as one of the spellings without braces? */
bool auth_pbkdf2_is_marked(struct slice text);

/*
 * Parses a marked text, or what follows the braces. For the latter, `algorithm`
 * and `digest_len` must be those of the scheme. False: it is damaged.
 */
must_use bool auth_pbkdf2_parse(struct slice text, struct auth_hash *hash);

#endif

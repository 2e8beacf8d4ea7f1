/*
 * Password hashes as other servers store them: Dovecot's and LDAP's
 * "{SCHEME}value", and the strings of crypt(5). Only the syntax and the cost
 * are judged here; server/accounts/login/login_hash.h checks passwords.
 */
#ifndef AUTH_HASH_H
#define AUTH_HASH_H

#include "auth/keys.h"

#define AUTH_HASH_MAX 512 /* bytes of a hash, as text */

/* The most that checking one password may cost. Anybody can ask for that. */
#define AUTH_HASH_MEMORY_MAX (256u << 20) /* Argon2, scrypt, yescrypt */
#define AUTH_HASH_PASSES_MAX 16           /* Argon2: passes, and lanes */
#define AUTH_HASH_BCRYPT_MAX 15           /* bcrypt: the cost */
#define AUTH_HASH_ROUNDS_MAX 1000000      /* SHA-crypt */
#define AUTH_HASH_PBKDF2_MAX 3000000      /* iterations */

enum auth_hash_kind {
	AUTH_HASH_PLAIN,         /* `text` is the password itself */
	AUTH_HASH_SCRAM,         /* `keys` */
	AUTH_HASH_CRYPT,         /* `text` is for crypt(3) */
	AUTH_HASH_ARGON2,        /* `text` is for libargon2 */
	AUTH_HASH_DIGEST,        /* `bytes` is the digest, then the salt */
	AUTH_HASH_PBKDF2,        /* likewise, with `iterations` */
	AUTH_HASH_BCRYPT_SHA256, /* `bytes` is for crypt(3) */
};

/* Zeroed before it is parsed into. */
struct auth_hash {
	enum auth_hash_kind kind;
	struct buf text; /* except for PLAIN and SCRAM, the form to store */
	struct auth_keys keys;
	struct buf bytes;
	const char *algorithm; /* of the digest, as OpenSSL names it */
	size_t digest_len;
	uint32_t iterations;
	struct slice hmac_key; /* of bcrypt-sha256 version 2; in `bytes` */
};

/*
 * `scheme` applies to a text without "{SCHEME}"; if empty, it is CRYPT. Returns
 * NULL, or what is wrong as static text to follow "the hash". The stored form
 * parses to the same hash. Call auth_hash_fini in either case.
 */
const char *auth_hash_parse(struct slice text, struct slice scheme,
			    struct auth_hash *hash);
void auth_hash_fini(struct auth_hash *hash);

/* Is it a scheme's name, without the braces? */
bool auth_hash_is_scheme(struct slice name);

/* Does the text start as a hash does, with "{NAME}" or "$id$"? */
bool auth_hash_is_marked(struct slice text);

/*
 * Whether a password that matches the hash must be the user's whole password.
 * DES and bcrypt ignore the end of a long one, which may therefore have a typo.
 */
bool auth_hash_proves_all(const struct auth_hash *hash, struct slice password);

#endif

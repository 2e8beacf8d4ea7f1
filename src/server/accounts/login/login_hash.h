/*
 * Checks passwords against imported hashes (auth/hash.h).
 */
#ifndef SERVER_LOGIN_HASH_H
#define SERVER_LOGIN_HASH_H

#include "auth/keys.h"

/*
 * On a worker. ERR_AUTH: it is another password; ERR_UNAVAILABLE: this node
 * cannot compute the hash.
 *
 * After ERR_NONE, `keys_r` has the SCRAM keys that may replace the hash. Their
 * iterations are 0 if the hash must stay. It may be NULL.
 */
must_use enum err login_hash_check(struct slice stored, struct slice password,
				   struct random *random,
				   struct auth_keys *keys_r);

#endif

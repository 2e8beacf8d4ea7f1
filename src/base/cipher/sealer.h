/*
 * Seals the directory's secrets with the cluster's secrets key
 * (docs/design/keys/secrets.md). A sealed value is a mark, the start of the
 * key's digest, and the result of cipher_seal. The mark begins with a NUL, so
 * no password has it. Any thread may use a sealer; one at a time may change it.
 */
#ifndef BASE_CIPHER_SEALER_H
#define BASE_CIPHER_SEALER_H

#include <stdatomic.h>

#include "base/cipher/cipher.h"

#define SEALED_OVERHEAD (16 + CIPHER_OVERHEAD) /* bytes that sealing adds */

struct sealer_key {
	uint8_t bytes[CIPHER_KEY_SIZE];
	struct sha256 digest; /* of those */

	/* private */
	struct cipher *cipher; /* NULL: it stands for no key */
	struct sealer_key *before;
};

/* Zeroed, it has no key. */
struct sealer {
	struct sealer_key *_Atomic newest;
};

/* Bytes of another length than CIPHER_KEY_SIZE leave it without a key. */
void sealer_set(struct sealer *sealer, struct slice bytes);

void sealer_fini(struct sealer *sealer);

/* Valid until sealer_fini; NULL if `sealer` is, or if it has no key. */
const struct sealer_key *sealer_key(const struct sealer *sealer);

/* Appends the sealed value. */
void sealer_seal(const struct sealer_key *key, struct random *random,
		 struct slice plain, struct buf *out);

/*
 * Appends the secret, or a value that is not sealed. The caller owes
 * secret_fini. False: it needs another key, or was changed.
 */
must_use bool sealer_open(const struct sealer *sealer, struct slice stored,
			  struct buf *out);

bool sealed_is(struct slice stored);
bool sealed_is_by(struct slice stored, const struct sha256 *digest);

/* Appends a sealed value that no key opens. */
void sealed_add_lost(struct buf *out);

#endif

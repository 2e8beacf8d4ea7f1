/*
 * The keys of a key file: one on each line, as 64 hexadecimal digits. Empty
 * lines and comments (#) are skipped. The first key encrypts; all decrypt.
 */
#ifndef BASE_KEY_RING_H
#define BASE_KEY_RING_H

#include "base/cipher/cipher.h"

#define KEY_RING_MAX 32 /* keys */

/* Zeroed, it is empty. */
struct key_ring {
	struct cipher *ciphers[KEY_RING_MAX];
	size_t count;
};

/*
 * Fills an empty ring with at least one key. False: it stays empty, and one
 * line with `path` and the mistake is appended to `why`.
 */
must_use bool key_ring_parse(struct key_ring *ring, enum cipher_purpose purpose,
			     const char *path, struct slice text,
			     struct buf *why);

/* Wipes the keys, and leaves it empty. */
void key_ring_fini(struct key_ring *ring);

/* By cipher_key_id; or NULL. */
const struct cipher *key_ring_find(const struct key_ring *ring, uint64_t id);

#endif

/*
 * Authenticated encryption of backups (docs/design/backup.md) and of objects.
 * A cipher never changes, so any thread may use it.
 */
#ifndef BASE_CIPHER_H
#define BASE_CIPHER_H

#include "base/digest.h"
#include "base/random.h"

#define CIPHER_KEY_SIZE 32 /* bytes */
#define CIPHER_OVERHEAD 40 /* bytes that encryption adds: a tag and a nonce */

/* One key gives unrelated ciphers for different purposes. */
enum cipher_purpose {
	CIPHER_BACKUP,
	CIPHER_OBJECTS,
	CIPHER_SECRETS, /* sealer.h */
};

struct cipher;

/* `key` is not kept. io/key_file.h reads keys from a file. */
struct cipher *cipher_new(enum cipher_purpose purpose,
			  const uint8_t key[CIPHER_KEY_SIZE]);

/* *cipherp may be NULL, and becomes NULL. */
void cipher_free(struct cipher **cipherp);

/* Appends text by which the key is recognised, but which does not reveal it. */
void cipher_add_fingerprint(const struct cipher *cipher, struct buf *out);

/* The first 16 digits of that text, as a number. Never 0. */
uint64_t cipher_key_id(const struct cipher *cipher);

/*
 * Encrypts `plain` into `out`, which has room for CIPHER_OVERHEAD more bytes
 * and may be plain.data. `bound` is not stored, but is needed to decrypt.
 * `random` gives the nonce.
 */
void cipher_seal(const struct cipher *cipher, struct random *random,
		 struct slice bound, struct slice plain, uint8_t *out);

/*
 * Decrypts into `out`, which has room for CIPHER_OVERHEAD fewer bytes and may
 * be sealed.data. False: it was changed, or has another key or `bound`; `out`
 * may then have been cleared.
 */
must_use bool cipher_unseal(const struct cipher *cipher, struct slice bound,
			    struct slice sealed, uint8_t *out);

/* ---- with a NULL cipher, these leave the data as it is ---- */

/* What stands for a blob's SHA-256 where that would not be encrypted. */
struct sha256 cipher_blob_id(const struct cipher *cipher,
			     const struct sha256 *hash);

/* In place. `label` says what the bytes are, and is needed to decrypt them. */
void cipher_encrypt(const struct cipher *cipher, const char *label,
		    struct buf *bytes);

/* In place. False: they were changed, or have another key or label. */
must_use bool cipher_decrypt(const struct cipher *cipher, const char *label,
			     struct buf *bytes);

#endif

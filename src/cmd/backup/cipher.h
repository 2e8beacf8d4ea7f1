/*
 * The cryptography of an encrypted backup (docs/design/backup.md). With a NULL
 * cipher, the functions for data leave it as it is.
 */
#ifndef CMD_BACKUP_CIPHER_H
#define CMD_BACKUP_CIPHER_H

#include "base/digest.h"

struct cipher;

/* Reads a key file. A failure is printed, and returns NULL. */
struct cipher *cipher_new(const char *key_file);
void cipher_free(struct cipher **cipherp);

/* Appends text by which the key is recognised, but which does not reveal it. */
void cipher_add_fingerprint(const struct cipher *cipher, struct buf *out);

/* ---- data ---- */

/* What stands for a blob's SHA-256 in indexes, which are not encrypted. */
struct sha256 cipher_blob_id(const struct cipher *cipher,
			     const struct sha256 *hash);

/* In place. `label` says what the bytes are, and is needed to decrypt them. */
void cipher_encrypt(const struct cipher *cipher, const char *label,
		    struct buf *bytes);

/* In place. False: they were changed, or have another key or label. */
must_use bool cipher_decrypt(const struct cipher *cipher, const char *label,
			     struct buf *bytes);

#endif

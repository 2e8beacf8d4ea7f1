/*
 * Small files with secrets. They may be pipes, and reading them blocks. After
 * a failure, one line with the path and the reason is appended to `why`.
 */
#ifndef IO_KEY_FILE_H
#define IO_KEY_FILE_H

#include "base/cipher/key_ring.h"

#define KEY_FILE_MAX (64u << 10) /* bytes */

/* Fills the empty `text_r`. The caller owes secret_fini in either case. */
must_use bool key_file_read_text(const char *path, struct buf *text_r,
				 struct buf *why);

/* Fills an empty ring with at least one key. False: it stays empty. */
must_use bool key_file_read(struct key_ring *ring, enum cipher_purpose purpose,
			    const char *path, struct buf *why);

/* Of a file that must have exactly one key; or NULL. */
struct cipher *key_file_read_one(enum cipher_purpose purpose, const char *path,
				 struct buf *why);

#endif

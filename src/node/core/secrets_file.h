/*
 * The file with the secrets key (docs/design/keys/secrets.md). These functions
 * block. After an error, `why` names the file and the reason.
 */
#ifndef NODE_CORE_SECRETS_FILE_H
#define NODE_CORE_SECRETS_FILE_H

#include "base/cipher/sealer.h"
#include "base/err.h"

#define SECRETS_FILE "secrets.key" /* in the data directory */

/* A file that is missing or has the wrong size is no error, and no key. */
must_use enum err secrets_file_load(const char *data, struct sealer *sealer,
				    struct buf *why);

must_use enum err secrets_file_write(const char *data, struct slice key,
				     struct buf *why);

must_use enum err secrets_file_delete(const char *data, struct buf *why);

#endif

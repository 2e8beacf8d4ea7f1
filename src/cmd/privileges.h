/*
 * The setting `user`: murderd starts as root, does what only root can do, and
 * then runs as that user without any capability.
 */
#ifndef CMD_PRIVILEGES_H
#define CMD_PRIVILEGES_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"
#include "node/settings/settings.h"

/* Whether this process is root and has to become another user. */
bool privileges_to_drop(const struct settings *settings);

/*
 * Creates the data directory and binds every listen address, if there are
 * privileges to drop. Errors: the reason is appended to `why`.
 */
must_use enum err privileges_use(const struct settings *settings,
				 struct buf *why);

/*
 * Becomes the user, if one is set; TLS certificates and keys stay readable.
 * Call it once, before any thread. After an error the process must exit.
 */
must_use enum err privileges_drop(const struct settings *settings,
				  struct buf *why);

#endif

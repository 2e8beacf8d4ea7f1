/*
 * Files that only root may read, for a process that has given up root: TLS keys
 * as certbot stores them, which must be read again after each renewal.
 *
 * A child process keeps root. All it does is to open the files that were named
 * when it started, for reading. It ends when this process does.
 */
#ifndef IO_ROOT_FILES_H
#define IO_ROOT_FILES_H

#include <stddef.h>

#include "base/buf.h"
#include "base/err.h"
#include "io/user.h"

/*
 * Once, as root, before any thread. The child refuses a path that `user` could
 * redirect to another file.
 */
must_use enum err io_root_files_start(const char *const *paths, size_t count,
				      const struct io_user *user,
				      struct buf *why);

/*
 * A descriptor for reading, or -1 with errno. Asks the child, if there is one,
 * when this process lacks the permission. Blocks like open(2).
 */
int io_root_files_open(const char *path);

#endif

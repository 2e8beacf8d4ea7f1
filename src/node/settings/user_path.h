/*
 * A setting that names a file of each user: "/var/vmail/%d/%n/before.sieve".
 */
#ifndef NODE_USER_PATH_H
#define NODE_USER_PATH_H

#include "base/buf.h"

/*
 * Sets `path`, which is empty. False: the pattern is not valid, or the name
 * would lead to another directory, as "..@example.org" does.
 */
must_use bool user_path(const char *pattern, struct slice user,
			struct buf *path);

#endif

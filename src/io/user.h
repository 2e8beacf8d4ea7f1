/*
 * Users of the system, and giving up root for one of them.
 */
#ifndef IO_USER_H
#define IO_USER_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"

struct io_user {
	const char *name; /* borrowed */
	uid_t uid;
	gid_t gid;
};

/* Before any thread. On an error the reason is appended to `why`. */
must_use enum err io_user_find(const char *name, struct buf *why,
			       struct io_user *user_r);

/* As root: creates a folder that only `user` may use, unless it exists. */
must_use enum err io_user_make_folder(const struct io_user *user,
				      const char *path, struct buf *why);

/*
 * As root, before any thread: takes the user's ids and groups for good, and
 * with that loses all capabilities. After an error the process must exit.
 */
must_use enum err io_user_become(const struct io_user *user, struct buf *why);

#endif

/*
 * A directory that an export writes into, perhaps as root while others can
 * write there too. No symbolic link below the top is followed, and no existing
 * file is opened for writing. A function that returns false has printed why.
 */
#ifndef CMD_BACKUP_EXPORT_DIR_H
#define CMD_BACKUP_EXPORT_DIR_H

#include <jansson.h>
#include <stdio.h>
#include <sys/types.h>

#include "base/buf.h"

#define EXPORT_FILE_MAX (1024u * 1024 * 1024) /* bytes, for export_dir_read */

/* Who gets new files. An id of -1 leaves them to the running user. */
struct export_owner {
	uid_t uid;
	gid_t gid;
};

#define EXPORT_OWNER_SELF ((struct export_owner){ (uid_t)-1, (gid_t)-1 })

/* Zeroed: it does not exist, and reads as empty. */
struct export_dir {
	bool exists;
	int fd;
	char *path; /* for messages */
	struct export_owner owner;
};

enum export_enter {
	EXPORT_IF_EXISTS,
	EXPORT_CREATE,        /* for its owner alone */
	EXPORT_CREATE_PARENT, /* others may pass through it */
};

must_use bool export_dir_open(const char *path, struct export_owner owner,
			      struct export_dir *dir_r);

/* `path` is relative, without "..", and may be empty. */
must_use bool export_dir_enter(const struct export_dir *parent,
			       struct slice path, enum export_enter how,
			       struct export_dir *dir_r);

/* Also after a failure of those two. */
void export_dir_close(struct export_dir *dir);

/* Prints the failure of a call on an entry, by errno. Returns false. */
bool export_dir_fail(const struct export_dir *dir, const char *verb,
		     const char *name);

/* The names of its entries as keys, or NULL. */
json_t *export_dir_list(const struct export_dir *dir);

bool export_dir_has(const struct export_dir *dir, const char *name);

/* Opens a regular file for reading. -1 with errno: it prints nothing. */
int export_dir_open_file(const struct export_dir *dir, const char *name);

/* Appends a file. A missing one is empty. */
must_use bool export_dir_read(const struct export_dir *dir, const char *name,
			      struct buf *out);

/* A new file in place of any other of that name, or NULL. */
FILE *export_dir_create(const struct export_dir *dir, const char *name);

/*
 * Gives a file these bytes at once, or removes it if there are none. It does
 * not sync. Sets *changed, which may be NULL, if they differed.
 */
must_use bool export_dir_put(const struct export_dir *dir, const char *name,
			     struct slice bytes, bool *changed);

/* A file or an empty directory. It need not exist. */
must_use bool export_dir_remove(const struct export_dir *dir, const char *name);

/* Removes the files whose names begin with `prefix`. */
must_use bool export_dir_remove_files(const struct export_dir *dir,
				      const char *prefix);

must_use bool export_dir_rename(const struct export_dir *dir, const char *from,
				const char *to);

#endif

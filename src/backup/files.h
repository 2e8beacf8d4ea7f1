/*
 * Plain file operations. Unless noted, a failure is printed.
 */
#ifndef BACKUP_FILES_H
#define BACKUP_FILES_H

#include <jansson.h>

#include "base/buf.h"

/* The end of the name of a file that is still being written. */
#define FILE_PARTIAL ".partial"

/* Exactly `len` bytes. Prints nothing. */
must_use bool file_read_at(int fd, uint64_t offset, void *out, size_t len);

/* Appends a file of up to `max` bytes. Prints nothing, and sets errno. */
must_use bool file_read(const char *path, size_t max, struct buf *out);

/* The same for an open file. */
must_use bool file_read_fd(int fd, size_t max, struct buf *out);

/* $TMPDIR, or /var/tmp. */
const char *temporary_directory(void);

/* An unlinked file there. -1 with errno: it prints nothing. */
int file_open_temporary(void);

must_use bool file_write(int fd, struct slice bytes, const char *path);

/* Syncs and closes the file, which is called `from`, and gives it its name. */
must_use bool file_commit(int fd, const char *from, const char *to);

/* Makes `path` a file with these bytes: durably, and whole or not at all. */
must_use bool file_replace(const char *path, struct slice bytes);

/* A new file of `size` bytes in `directory` fails for lack of space. */
bool directory_lacks_room(const char *directory, uint64_t size);

/* Like file_replace, but in place: it needs no space, and a crash can tear it.
 */
must_use bool file_overwrite(const char *path, struct slice bytes);

must_use bool directory_sync(const char *path);

/* Creates it for the owner alone, unless it exists. */
must_use bool directory_make(const char *path);

/* The names that end with `suffix`, sorted; NULL after a failure. */
json_t *directory_list(const char *path, const char *suffix);

/* Has it no entry but lost+found and `except`, which may be ""? */
bool directory_is_empty(const char *path, const char *except);

#endif

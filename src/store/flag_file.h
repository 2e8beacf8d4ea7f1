/*
 * Empty files that record a fact about the directory they are in. Blocking.
 */
#ifndef STORE_FLAG_FILE_H
#define STORE_FLAG_FILE_H

#include "base/disk.h"

/* Creates it durably. */
must_use enum err flag_file_set(struct disk *disk, const char *directory,
				const char *name);

/* Removes it durably, if it exists. */
must_use enum err flag_file_clear(struct disk *disk, const char *directory,
				  const char *name);

/* ERR_NONE: it exists; ERR_NOTFOUND; ERR_IO. */
must_use enum err flag_file_find(struct disk *disk, const char *directory,
				 const char *name);

#endif

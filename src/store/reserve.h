/*
 * The reserve: a directory of allocated files full of zeroes. On a full disk
 * they provide the blocks and inodes that it takes to start and to free space.
 *
 * The directory is the only state. All functions block, and may run on any
 * thread.
 */
#ifndef STORE_RESERVE_H
#define STORE_RESERVE_H

#include "base/disk.h"

#define RESERVE_FILE_SIZE ((uint64_t)1024 * 1024)
#define RESERVE_FILES_MAX 8
#define RESERVE_INODES 32 /* that new mail leaves free */

/* The file system of `path` has fewer free inodes than that. */
bool reserve_lacks_inodes(struct disk *disk, const char *path);

/* Creates what is missing of `count` files. One call at a time. */
must_use enum err reserve_fill(struct disk *disk, const char *directory,
			       unsigned count);

/*
 * After reserve_release on a full disk: allocates again what is left of that
 * file's space. Less than a whole file is kept too, and is released first.
 */
void reserve_take_back(struct disk *disk, const char *directory);

/* Deletes one file, but none of the first `keep`. False: there is none. */
bool reserve_release(struct disk *disk, const char *directory, unsigned keep);

/*
 * Moves one file to `path`, so that no other program can take its space. The
 * caller syncs the directory of `path`. ERR_FULL: there is none. ERR_IO.
 */
must_use enum err reserve_take(struct disk *disk, const char *directory,
			       const char *path);

/* Creates `path` with `size` allocated bytes. A failure leaves no file. */
must_use enum err reserve_allocate(struct disk *disk, const char *path,
				   uint64_t size);

/*
 * Allocates the holes that a sparse copy has left in the directory's files, as
 * long as `min_free` bytes stay free. No other thread may write those files.
 */
void reserve_fill_holes(struct disk *disk, const char *directory,
			uint64_t min_free);

#endif

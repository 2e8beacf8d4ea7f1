/*
 * Replaces a small file on a full disk. The new content goes into PATH.spare,
 * which was allocated earlier, and the two files swap names. That needs no new
 * block or inode, and frees none that another program could take.
 */
#ifndef STORE_SPARE_FILE_H
#define STORE_SPARE_FILE_H

#include "base/disk.h"

/* Allocates the spare of `path` if there is room. Blocks. */
void spare_file_prepare(struct disk *disk, const char *path, uint64_t size);

/*
 * Replaces `path`, a file in `directory`, atomically. The caller syncs the
 * directory afterwards. ERR_FULL: nothing has changed. ERR_IO. Blocks.
 */
must_use enum err spare_file_replace(struct disk *disk, const char *directory,
				     const char *path, struct slice content);

#endif

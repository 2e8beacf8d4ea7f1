/*
 * Control of the read-ahead for the files of one `struct disk`. It changes no
 * result, so nothing here fails.
 */
#ifndef BASE_DISK_ADVICE_H
#define BASE_DISK_ADVICE_H

#include <stddef.h>
#include <stdint.h>

struct disk_extent {
	int fd;
	uint64_t offset;
	uint64_t len;
};

struct disk_advice {
	/* Reads through `fd` take only their own pages from the disk. */
	void (*no_read_ahead)(struct disk_advice *advice, int fd);

	/* Blocks until the reads have begun, not until they have ended. */
	void (*prefetch)(struct disk_advice *advice,
			 const struct disk_extent *extents, size_t count);

	/* How many reads of this thread were not in the page cache. */
	uint64_t (*waits)(struct disk_advice *advice);
};

#endif

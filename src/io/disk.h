/*
 * The files of the machine behind base/disk.h.
 */
#ifndef IO_DISK_H
#define IO_DISK_H

#include "base/disk.h"

/*
 * Safe from any thread. Interrupted calls go on, but an fsync that failed is
 * never tried again: the kernel has dropped the dirty pages and a second one
 * would succeed without them.
 */
struct disk *io_disk(void);

/*
 * From now on, a call of io_disk() that finds no free descriptor waits for one,
 * as for a slow disk. The log and checkpoints cannot fail halfway and go on,
 * and a shortage is no reason to end the process. Not for the start, which
 * should rather fail than hang.
 */
void io_disk_wait_for_descriptors(void);

/*
 * The same files for work that can be refused to a client: without a free
 * descriptor, `open` and `sync_dir` give ERR_BUSY at once.
 */
struct disk *io_disk_nowait(void);

#endif

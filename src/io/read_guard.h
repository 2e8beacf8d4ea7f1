/*
 * File reads that their caller can give up.
 *
 * A thread that waits for a hung disk cannot be interrupted. So the caller only
 * reads what is in the page cache. Any other read runs on one of the guard's
 * threads, into a buffer of its own, while the caller waits for it.
 */
#ifndef IO_READ_GUARD_H
#define IO_READ_GUARD_H

#include <stdint.h>

#include "base/disk.h"
#include "base/disk_advice.h"

struct io_read_guard;

/* At most `threads` reads reach the disk at a time. */
struct io_read_guard *io_read_guard_new(unsigned threads);

/* When it has no callers. Waits for the reads that were given up. */
void io_read_guard_free(struct io_read_guard **guardp);

/* Like io_disk_nowait(). A read that is given up returns ERR_BUSY. */
struct disk *io_read_guard_disk(struct io_read_guard *guard);

/* For that disk. A prefetch can wait too, and is given up like a read. */
struct disk_advice *io_read_guard_advice(struct io_read_guard *guard);

/* How long the oldest unfinished read has taken; 0: there is none. */
uint64_t io_read_guard_wait_ms(struct io_read_guard *guard);

/*
 * Gives up the reads that have taken longer than `patience_ms`. While such
 * reads occupy all threads, new ones are given up at once. From any thread.
 */
void io_read_guard_expire(struct io_read_guard *guard, uint64_t patience_ms);

#endif

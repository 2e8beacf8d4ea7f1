/*
 * io/read_guard.h without threads: a simulated read never waits.
 */
#include "io/read_guard.h"

#include "base/mem.h"
#include "io/disk.h"

struct io_read_guard {
	struct disk *disk;
};

struct io_read_guard *io_read_guard_new(unsigned threads unused_arg)
{
	struct io_read_guard *guard = mem_zalloc(1, sizeof(*guard));

	guard->disk = io_disk_nowait();
	return guard;
}

void io_read_guard_free(struct io_read_guard **guardp)
{
	mem_free(*guardp);
	*guardp = NULL;
}

struct disk *io_read_guard_disk(struct io_read_guard *guard)
{
	return guard->disk;
}

struct disk_advice *io_read_guard_advice(struct io_read_guard *guard unused_arg)
{
	return NULL;
}

uint64_t io_read_guard_wait_ms(struct io_read_guard *guard unused_arg)
{
	return 0;
}

void io_read_guard_expire(struct io_read_guard *guard unused_arg,
			  uint64_t patience_ms unused_arg)
{
}

/*
 * Tables outside the heap (spill.h).
 */
#include "backup/spill.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/mem.h"
#include "backup/files.h"
#include "backup/tell.h"

struct spill_chunk {
	struct spill_chunk *older;
	uint8_t *bytes;
	size_t size;
	size_t used;
	bool mapped;
};

/* The space is reserved first: a write to a full disk would raise SIGBUS. */
static void *map_file(size_t size)
{
	int fd = file_open_temporary();
	void *bytes = MAP_FAILED;

	if (fd >= 0) {
		errno = posix_fallocate(fd, 0, (off_t)size);
		if (errno == 0)
			bytes = mmap(NULL, size, PROT_READ | PROT_WRITE,
				     MAP_SHARED, fd, 0);
	}
	if (bytes == MAP_FAILED)
		(void)tell("warning: cannot keep a table of %zu MiB in %s: %s; "
			   "using memory instead. Set TMPDIR to avoid that",
			   size >> 20, temporary_directory(), strerror(errno));
	if (fd >= 0)
		close(fd);
	return bytes == MAP_FAILED ? NULL : bytes;
}

static void add_chunk(struct spill *spill, size_t size)
{
	struct spill_chunk *chunk = mem_zalloc(1, sizeof(*chunk));

	chunk->size = size + spill->total / 2;
	spill->total += chunk->size;
	if (spill->total > TUNED(backup_heap, SPILL_HEAP_MAX))
		chunk->bytes = map_file(chunk->size);
	chunk->mapped = chunk->bytes != NULL;
	if (!chunk->mapped)
		chunk->bytes = mem_zalloc(chunk->size, 1);
	chunk->older = spill->newest;
	spill->newest = chunk;
}

void *spill_alloc(struct spill *spill, size_t size)
{
	struct spill_chunk *chunk = spill->newest;

	size += sizeof(uint64_t) - size % sizeof(uint64_t);
	if (!chunk || size > chunk->size - chunk->used)
		add_chunk(spill, size);
	chunk = spill->newest;
	chunk->used += size;
	return chunk->bytes + chunk->used - size;
}

void spill_fini(struct spill *spill)
{
	while (spill->newest) {
		struct spill_chunk *chunk = spill->newest;

		spill->newest = chunk->older;
		if (chunk->mapped)
			(void)munmap(chunk->bytes, chunk->size);
		else
			mem_free(chunk->bytes);
		mem_free(chunk);
	}
	spill->total = 0;
}

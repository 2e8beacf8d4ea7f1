/*
 * Large working arrays (mem_large.h). A header in front of each says where it
 * came from. Those smaller than a huge page come from the heap.
 */
#include "base/mem_large.h"

#include <stdint.h>
#include <sys/mman.h>

#include "base/mem.h"
#include "base/panic.h"

#define HUGE_PAGE ((size_t)2 * 1024 * 1024)

struct header {
	_Alignas(max_align_t) void *map; /* NULL: it is on the heap */
	size_t map_size;
};

/* Whole huge pages, and one more so that the first can be aligned. */
static struct header *map_new(size_t bytes)
{
	size_t size = (bytes / HUGE_PAGE + 2) * HUGE_PAGE;
	uint8_t *map = mmap(NULL, size, PROT_READ | PROT_WRITE,
			    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	struct header *header;

	if (map == MAP_FAILED)
		PANIC("out of memory: cannot map %zu bytes", size);
	(void)madvise(map, size, MADV_HUGEPAGE);
	header = (void *)(map + -(uintptr_t)map % HUGE_PAGE);
	*header = (struct header){ map, size };
	return header;
}

void *mem_large_zalloc(size_t count, size_t size)
{
	struct header *header;
	size_t bytes;

	if (__builtin_mul_overflow(count, size, &bytes) || bytes > SIZE_MAX / 2)
		PANIC("size overflow: %zu times %zu bytes", count, size);
	bytes += sizeof(*header);
	header = bytes < HUGE_PAGE ? mem_zalloc(1, bytes) : map_new(bytes);
	return header + 1;
}

void mem_large_free(void *ptr)
{
	struct header *header = ptr;

	if (header == NULL)
		return;
	header--;
	if (header->map == NULL)
		mem_free(header);
	else
		MUST(munmap(header->map, header->map_size) == 0);
}

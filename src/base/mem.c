/*
 * The heap, with death instead of NULL.
 *
 * A node without memory cannot keep any promise; the cluster goes on without
 * it. So no caller has a path for a failed allocation, and none can be wrong.
 */
#include "base/mem.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "base/fault.h"
#include "base/panic.h"

/*
 * Other heaps keep little. A sanitizer has an allocator of its own, and
 * glibc's, which nobody has used there, does not survive two first calls at
 * once.
 */
#if defined __GLIBC__ && !defined __SANITIZE_ADDRESS__ && \
	!defined __SANITIZE_THREAD__
#define GLIBC_HEAP 1
#else
#define GLIBC_HEAP 0
#endif

/* In bytes, for each of glibc's arenas. */
#define HEAP_CHUNK_MAX (4 * 1024 * 1024) /* larger ones are mapped singly */
#define HEAP_KEEP_MAX (16 * 1024 * 1024) /* free at its end */
#define HEAP_STEP (1024 * 1024)          /* by which it grows */

/* malloc(0) and realloc(p, 0) may give NULL, which is not a failure. */
static size_t at_least_one(size_t size)
{
	return size > 0 ? size : 1;
}

void *mem_alloc(size_t size)
{
	void *ptr = ALLOC_FAILS() ? NULL : malloc(at_least_one(size));

	if (ptr == NULL)
		PANIC("out of memory: cannot allocate %zu bytes", size);
	return ptr;
}

void *mem_zalloc(size_t count, size_t size)
{
	size_t total;
	void *ptr;

	if (__builtin_mul_overflow(count, size, &total))
		PANIC("size overflow: %zu times %zu bytes", count, size);
	ptr = ALLOC_FAILS() ? NULL : calloc(1, at_least_one(total));
	if (ptr == NULL)
		PANIC("out of memory: cannot allocate %zu bytes", total);
	return ptr;
}

void *mem_realloc(void *ptr, size_t size)
{
	ptr = ALLOC_FAILS() ? NULL : realloc(ptr, at_least_one(size));
	if (ptr == NULL)
		PANIC("out of memory: cannot allocate %zu bytes", size);
	return ptr;
}

char *mem_dup(const void *data, size_t len)
{
	char *copy;

	MUST(len < SIZE_MAX);
	copy = mem_alloc(len + 1);
	if (len > 0)
		memcpy(copy, data, len);
	copy[len] = 0;
	return copy;
}

void mem_free(void *ptr)
{
	free(ptr);
}

void mem_tune(void)
{
#if GLIBC_HEAP
	(void)mallopt(M_MMAP_THRESHOLD, HEAP_CHUNK_MAX);
	(void)mallopt(M_TRIM_THRESHOLD, HEAP_KEEP_MAX);
	(void)mallopt(M_TOP_PAD, HEAP_STEP);
#endif
}

void mem_trim(void)
{
#if GLIBC_HEAP
	malloc_trim(0);
#endif
}

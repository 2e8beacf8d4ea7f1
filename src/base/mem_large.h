/*
 * Zeroed working arrays that may take many megabytes and are soon freed.
 *
 * The heap would clear all of such an array, and take a page fault for each
 * 4 KiB. These come from the kernel, in huge pages where it allows them.
 */
#ifndef BASE_MEM_LARGE_H
#define BASE_MEM_LARGE_H

#include <stddef.h>

/* As mem_zalloc, but to be freed with mem_large_free. */
void *mem_large_zalloc(size_t count, size_t size)
	__attribute__((returns_nonnull));

/* NULL is allowed. */
void mem_large_free(void *ptr);

#endif

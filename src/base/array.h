/*
 * Arrays on the heap that grow.
 */
#ifndef BASE_ARRAY_H
#define BASE_ARRAY_H

#include "base/mem.h"
#include "base/panic.h"

static inline void *array_reserve(void *items, size_t *cap, size_t count,
				  size_t item_size)
{
	if (count <= *cap)
		return items;
	MUST(count <= SIZE_MAX / 2 / item_size);
	*cap = count > 2 * *cap ? count : 2 * *cap;
	return mem_realloc(items, *cap * item_size);
}

/*
 * Makes room for `count` items, by doubling. It assigns to the pointer `items`
 * and to `cap`, the size_t that has their capacity. Both start as zero.
 */
#define ARRAY_RESERVE(items, cap, count) \
	((items) = array_reserve(items, &(cap), count, sizeof(*(items))))

#endif

/*
 * Heap memory that is never NULL: lack of memory is a clean death (panic.h).
 */
#ifndef BASE_MEM_H
#define BASE_MEM_H

#include <stddef.h>
#include <stdint.h>

/* `size` octets, not cleared; size 0 gives a pointer that may be freed. */
void *mem_alloc(size_t size) __attribute__((malloc, returns_nonnull));

/* `count` * `size` octets of zeroes; an overflow of the product panics. */
void *mem_zalloc(size_t count, size_t size)
	__attribute__((malloc, returns_nonnull));

/* Resizes; `ptr` may be NULL. */
void *mem_realloc(void *ptr, size_t size) __attribute__((returns_nonnull));

/* A copy of `len` octets with a 0 octet behind. */
char *mem_dup(const void *data, size_t len)
	__attribute__((malloc, returns_nonnull));

/* NULL is allowed. */
void mem_free(void *ptr);

/*
 * Call once, before any thread. Lets the heap keep a few freed megabytes: a
 * server that streams mail would otherwise return its buffers to the kernel
 * and fault them in again all the time.
 */
void mem_tune(void);

/*
 * Gives the system back what was freed: the heap keeps it by itself wherever
 * something lives behind it. Takes milliseconds: on a worker, after much was
 * freed at once.
 */
void mem_trim(void);

#endif

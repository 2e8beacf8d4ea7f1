/*
 * Sorts any number of fixed-size records in bounded memory, as memcmp orders
 * them. What does not fit goes to a temporary file without a name, which
 * shrinks as the records are taken.
 *
 * All calls block. One thread at a time.
 */
#ifndef STORE_SORTER_H
#define STORE_SORTER_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

#define SORTER_MEMORY (16u * 1024 * 1024)

struct sorter;

/* Converts a number to the byte order in which it sorts, or back. */
static inline uint64_t sorter_big_endian(uint64_t value)
{
	const uint8_t *bytes = (const uint8_t *)&value;
	uint64_t result = 0;

	for (size_t i = 0; i < sizeof(value); i++)
		result = result << 8 | bytes[i];
	return result;
}

/* `directory` is for the temporary file, and is copied. */
struct sorter *sorter_new(const char *directory, size_t record_size);

/* `*sorterp` may be NULL. */
void sorter_free(struct sorter **sorterp);

/* Only before the first sorter_next, which reports any failure. */
void sorter_add(struct sorter *sorter, const void *record);

/* That failure, for a caller that wants to give up early. */
must_use enum err sorter_error(const struct sorter *sorter);

/*
 * Copies the next record, duplicates included. ERR_FULL, ERR_IO. Only ERR_END
 * proves that the records were those that were added.
 */
must_use enum err sorter_next(struct sorter *sorter, void *record_r);

#endif

/*
 * Memory for the tables that grow with the messages of a backup. Large ones are
 * mapped from a nameless file in $TMPDIR or /var/tmp, so the kernel can evict
 * them. If that has no room they are on the heap, with a warning.
 */
#ifndef BACKUP_SPILL_H
#define BACKUP_SPILL_H

#include <stddef.h>

#define SPILL_HEAP_MAX (8u << 20) /* bytes of one spill */

/* Zeroed: it is empty. */
struct spill {
	struct spill_chunk *newest;
	size_t total;
};

/* Zeroed bytes, aligned for uint64_t. They last until spill_fini. */
void *spill_alloc(struct spill *spill, size_t size);
void spill_fini(struct spill *spill);

#endif

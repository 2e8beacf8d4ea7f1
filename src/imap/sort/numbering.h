/*
 * Gives distinct values the numbers 1, 2, 3, ...: a hash table.
 *
 * Senders choose subjects and message IDs, so the hash has a secret key. A
 * string is identified by its 64-bit hash alone.
 */
#ifndef IMAP_SORT_NUMBERING_H
#define IMAP_SORT_NUMBERING_H

#include <stdint.h>

#include "base/buf.h"

struct sort_secret {
	uint64_t words[2];
};

/* Zeroed: empty. */
struct numbering {
	struct buf hashes; /* uint64_t, by number - 1 */
	struct buf slots;  /* uint32_t: numbers; 0: free */
	unsigned bits;     /* there are 2^bits slots */
	uint32_t count;
};

/* Sets `bits` and `count` from the two buffers. */
void numbering_recount(struct numbering *table);

/* The value's number. It is new if it is above the count before the call. */
uint32_t numbering_of_text(struct numbering *table,
			   const struct sort_secret *secret, struct slice text);
uint32_t numbering_of_uid(struct numbering *table,
			  const struct sort_secret *secret, uint32_t uid);

#endif

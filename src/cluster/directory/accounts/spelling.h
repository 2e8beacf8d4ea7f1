/*
 * Finds the spellings of a name, in any letter case, that begin keys of a
 * table.
 *
 * No index is needed. The search extends a prefix by each form of the next
 * character and drops the prefixes that no key has: about two seeks for each
 * letter, however many rows there are, and fewer for a name that is absent.
 */
#ifndef CLUSTER_SPELLING_H
#define CLUSTER_SPELLING_H

#include <stdbool.h>

#include "base/slice.h"
#include "store/tables/env.h"

/*
 * Seeks of one search: milliseconds. Only a table with thousands of spellings
 * of one prefix needs more; the search then ends, lower case tried first.
 */
#define SPELLING_SEEKS_MAX 10000

/* `spelling` is borrowed for the call. */
typedef void spelling_found(void *arg, struct slice spelling);

struct spelling_search {
	unsigned table;
	struct slice name;
	uint8_t end;     /* the byte that follows the name in a key */
	bool ascii_only; /* other letters must match exactly: for apply */
	spelling_found *found;
	void *arg;
};

/* Calls `found` once for each spelling. Returns the number of seeks. */
unsigned spelling_search(struct store_txn *txn,
			 const struct spelling_search *search);

#endif

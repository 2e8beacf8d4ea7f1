/*
 * A multiset of keys of one size, such as the hashes of the messages that a
 * mailbox holds. Add all keys, sort, and then look them up.
 */
#ifndef BASE_MULTISET_H
#define BASE_MULTISET_H

#include <stdbool.h>

#include "base/buf.h"

/* Set `key_size`, and zero the rest. */
struct multiset {
	size_t key_size; /* bytes that count of each key; a key may be longer */
	struct buf keys;
	uint32_t *taken; /* of equal keys, at the first; NULL before the sort */
};

void multiset_add(struct multiset *set, const void *key);
void multiset_sort(struct multiset *set);

/* Also if all copies of the key have been taken. */
bool multiset_has(const struct multiset *set, const void *key);

/* True as often as the key was added. */
bool multiset_take(struct multiset *set, const void *key);

void multiset_fini(struct multiset *set);

#endif

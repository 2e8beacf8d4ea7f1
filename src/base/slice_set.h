/*
 * A set of byte strings, which it copies. A zeroed set is empty.
 */
#ifndef BASE_SLICE_SET_H
#define BASE_SLICE_SET_H

#include "base/arena.h"
#include "base/tree.h"

struct slice_set {
	struct tree tree;
	struct arena arena;
};

/* False: the set has it already. */
bool slice_set_add(struct slice_set *set, struct slice text);

bool slice_set_has(const struct slice_set *set, struct slice text);

static inline size_t slice_set_count(const struct slice_set *set)
{
	return set->tree.count;
}

/* Leaves an empty set. */
void slice_set_fini(struct slice_set *set);

#endif

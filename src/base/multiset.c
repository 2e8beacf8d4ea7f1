/*
 * The multiset of multiset.h, as a sorted array.
 */
#include "base/multiset.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/panic.h"

void multiset_add(struct multiset *set, const void *key)
{
	MUST(!set->taken);
	buf_add(&set->keys, key, set->key_size);
}

static int compare_keys(const void *a, const void *b, void *key_size)
{
	return memcmp(a, b, *(const size_t *)key_size);
}

void multiset_sort(struct multiset *set)
{
	size_t count = set->keys.len / set->key_size;

	MUST(!set->taken);
	if (count > 0)
		qsort_r(set->keys.data, count, set->key_size, compare_keys,
			&set->key_size);
	set->taken = mem_zalloc(count + 1, sizeof(*set->taken));
}

static size_t count_below(const struct multiset *set, const void *key)
{
	size_t high = set->keys.len / set->key_size;
	size_t low = 0;

	MUST(set->taken);
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (memcmp(set->keys.data + middle * set->key_size, key,
			   set->key_size) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static bool is_at(const struct multiset *set, size_t index, const void *key)
{
	size_t offset = index * set->key_size;

	return offset < set->keys.len &&
	       memcmp(set->keys.data + offset, key, set->key_size) == 0;
}

bool multiset_has(const struct multiset *set, const void *key)
{
	return is_at(set, count_below(set, key), key);
}

bool multiset_take(struct multiset *set, const void *key)
{
	size_t first = count_below(set, key);

	if (!is_at(set, first + set->taken[first], key))
		return false;
	set->taken[first]++;
	return true;
}

void multiset_fini(struct multiset *set)
{
	buf_fini(&set->keys);
	mem_free(set->taken);
	set->taken = NULL;
}

/*
 * Bottom-up. Two runs that are in order already are copied after one
 * comparison, so a sorted list with a few new items takes linear comparisons.
 */
#include "imap/sort/merge.h"

#include <string.h>

#include "base/compare.h"
#include "base/mem.h"

/* Items that are copied in the time of one comparison. */
#define COPIES_PER_STEP 8

void merge_init(struct merge *merge, size_t count)
{
	*merge = (struct merge){
		.items = mem_zalloc(count + 1, sizeof(*merge->items)),
		.spare = mem_zalloc(count + 1, sizeof(*merge->spare)),
		.count = count,
	};
}

void merge_fini(struct merge *merge)
{
	mem_free(merge->items);
	mem_free(merge->spare);
	*merge = (struct merge){ 0 };
}

void merge_begin(struct merge *merge)
{
	merge->width = 1;
	merge->start = 0;
	merge->left = 0;
	merge->right = 0;
}

static inline bool is_before(const struct merge *merge,
			     const struct merge_item *a,
			     const struct merge_item *b)
{
	if (merge->tie && a->key == b->key)
		return merge->tie(merge->arg, a->value, b->value) < 0;
	return a->key < b->key;
}

/* Goes on with the current pair of runs; returns the steps that it took. */
static size_t merge_pair(struct merge *merge, size_t budget)
{
	size_t len = min_size(2 * merge->width, merge->count - merge->start);
	const struct merge_item *first = merge->items + merge->start;
	const struct merge_item *middle = first + min_size(merge->width, len);
	const struct merge_item *end = first + len;
	const struct merge_item *a = first + merge->left;
	const struct merge_item *b = middle + merge->right;
	struct merge_item *to =
		merge->spare + merge->start + merge->left + merge->right;
	bool ordered = middle == end || !is_before(merge, middle, middle - 1);
	size_t steps = 0;

	for (; !ordered && a < middle && b < end; steps++) {
		bool takes_b;

		if (steps == budget) {
			merge->left = (size_t)(a - first);
			merge->right = (size_t)(b - middle);
			return steps;
		}
		takes_b = is_before(merge, b, a);
		*to++ = *(takes_b ? b : a);
		b += takes_b;
		a += !takes_b;
	}
	while (a < middle)
		*to++ = *a++;
	while (b < end)
		*to++ = *b++;
	merge->start += len;
	merge->left = 0;
	merge->right = 0;
	return steps + 1 + len / COPIES_PER_STEP;
}

bool merge_run(struct merge *merge, size_t budget)
{
	while (merge->width < merge->count && budget > 0) {
		struct merge_item *merged = merge->spare;

		budget -= min_size(budget, merge_pair(merge, budget));
		if (merge->start < merge->count)
			continue;
		merge->spare = merge->items;
		merge->items = merged;
		merge->start = 0;
		merge->width *= 2;
	}
	return merge->width >= merge->count;
}

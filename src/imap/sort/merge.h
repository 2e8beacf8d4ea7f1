/*
 * A stable merge sort that can stop after any step and go on later.
 */
#ifndef IMAP_SORT_MERGE_H
#define IMAP_SORT_MERGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct merge_item {
	uint64_t key;
	uint32_t value;
};

/* Compares the values of two items with equal keys: <0, 0, >0. */
typedef int merge_tie(const void *arg, uint32_t a, uint32_t b);

struct merge {
	struct merge_item *items; /* the input, and in the end the output */
	size_t count;
	merge_tie *tie; /* may be NULL */
	const void *arg;

	struct merge_item *spare;
	size_t width; /* of the sorted runs */
	size_t start; /* of the two runs being merged */
	size_t left;  /* items taken from each */
	size_t right;
};

/* Makes room for `count` items, which the caller fills in. */
void merge_init(struct merge *merge, size_t count);
void merge_fini(struct merge *merge);

/* Starts to sort the items; they may have been sorted before. */
void merge_begin(struct merge *merge);

/* Moves about `budget` items. True: they are sorted. */
bool merge_run(struct merge *merge, size_t budget);

#endif

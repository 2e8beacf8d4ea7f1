/*
 * A set of ids of mailboxes, groups or nodes, a bit each. Ids are given out in
 * order, in a few ranges that lie far apart. So the set has blocks of
 * neighbours, and a million ids take little more than 100 KiB.
 */
#ifndef SERVER_ID_SET_H
#define SERVER_ID_SET_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/buf.h"

#define ID_BLOCK_IDS 4096

struct id_block {
	uint64_t number; /* of its ids: id / ID_BLOCK_IDS */
	uint8_t bits[ID_BLOCK_IDS / 8];
};

/* Zeroed: empty. */
struct id_set {
	struct buf blocks; /* in the order of their ids */
};

static inline struct id_block *id_block_at(const struct id_set *set, size_t at)
{
	return (struct id_block *)(void *)set->blocks.data + at;
}

/* `at_r`: where the block of the id is, or belongs. */
static inline bool id_block_find(const struct id_set *set, uint64_t id,
				 size_t *at_r)
{
	size_t count = set->blocks.len / sizeof(struct id_block);
	size_t low = 0;
	size_t high = count;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (id_block_at(set, mid)->number < id / ID_BLOCK_IDS)
			low = mid + 1;
		else
			high = mid;
	}
	*at_r = low;
	return low < count &&
	       id_block_at(set, low)->number == id / ID_BLOCK_IDS;
}

static inline void id_set_fini(struct id_set *set)
{
	buf_fini(&set->blocks);
}

static inline void id_set_add(struct id_set *set, uint64_t id)
{
	const size_t size = sizeof(struct id_block);
	size_t at;

	if (!id_block_find(set, id, &at)) {
		(void)buf_reserve(&set->blocks, size);
		memmove(id_block_at(set, at + 1), id_block_at(set, at),
			set->blocks.len - at * size);
		set->blocks.len += size;
		*id_block_at(set, at) =
			(struct id_block){ .number = id / ID_BLOCK_IDS };
	}
	id_block_at(set, at)->bits[id % ID_BLOCK_IDS / 8] |=
		(uint8_t)(1U << id % 8);
}

static inline bool id_set_has(const struct id_set *set, uint64_t id)
{
	size_t at;

	return id_block_find(set, id, &at) &&
	       (id_block_at(set, at)->bits[id % ID_BLOCK_IDS / 8] >> id % 8 &
		1);
}

#endif

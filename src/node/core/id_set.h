/*
 * A set of ids of mailboxes or nodes, a bit each: ids are given out in order,
 * so a million of them take little more than 100 KiB.
 */
#ifndef SERVER_ID_SET_H
#define SERVER_ID_SET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

/* Zeroed: empty. */
struct id_set {
	struct buf bits;
};

static inline void id_set_fini(struct id_set *set)
{
	buf_fini(&set->bits);
}

static inline void id_set_add(struct id_set *set, uint64_t id)
{
	size_t octet = (size_t)(id / 8);

	if (octet >= set->bits.len) {
		size_t more = octet + 1 - set->bits.len;

		memset(buf_reserve(&set->bits, more), 0, more);
		set->bits.len += more;
	}
	set->bits.data[octet] |= (uint8_t)(1u << id % 8);
}

static inline bool id_set_has(const struct id_set *set, uint64_t id)
{
	return id / 8 < set->bits.len && set->bits.data[id / 8] >> id % 8 & 1;
}

#endif

/*
 * Configurations in raft's log (confs.h): pure.
 */
#include "raft/replica/libraft/confs.h"

#include <string.h>

#include "base/array.h"
#include "base/mem.h"

static void drop_last(struct confs *confs)
{
	buf_fini(&confs->items[--confs->count].octets);
}

void confs_fini(struct confs *confs)
{
	while (confs->count > 0)
		drop_last(confs);
	mem_free(confs->items);
	*confs = (struct confs){ 0 };
}

size_t confs_truncate(struct confs *confs, uint64_t index)
{
	size_t dropped = 0;

	while (confs->count > 0 &&
	       confs->items[confs->count - 1].index >= index) {
		drop_last(confs);
		dropped++;
	}
	return dropped;
}

void confs_add(struct confs *confs, uint64_t index, struct slice octets)
{
	struct conf_item *item;

	confs_truncate(confs, index);
	ARRAY_RESERVE(confs->items, confs->cap, confs->count + 1);
	item = &confs->items[confs->count++];
	*item = (struct conf_item){ .index = index };
	buf_add_slice(&item->octets, octets);
}

void confs_cut(struct confs *confs, uint64_t index)
{
	size_t drop = 0;

	while (drop + 1 < confs->count && confs->items[drop + 1].index <= index)
		buf_fini(&confs->items[drop++].octets);
	if (drop == 0)
		return;
	confs->count -= drop;
	memmove(confs->items, confs->items + drop,
		confs->count * sizeof(*confs->items));
}

const struct conf_item *confs_find(const struct confs *confs, uint64_t index)
{
	for (size_t i = 0; i < confs->count; i++)
		if (confs->items[i].index == index)
			return &confs->items[i];
	return NULL;
}

const struct conf_item *confs_before(const struct confs *confs, uint64_t index)
{
	const struct conf_item *before = NULL;

	for (size_t i = 0; i < confs->count; i++)
		if (confs->items[i].index < index)
			before = &confs->items[i];
	return before;
}

const struct conf_item *confs_last(const struct confs *confs)
{
	return confs->count == 0 ? NULL : &confs->items[confs->count - 1];
}

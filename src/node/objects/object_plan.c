/*
 * Lists the records of a range, and chooses the window to read after it.
 */
#include "node/objects/object_range.h"

#include "base/mem.h"
#include "node/core/node_read.h"

#define WINDOW_GROWTH 4
#define USUAL_EXPANSION 3 /* of a body over its record */

uint64_t object_window_next_size(const struct object_window *last,
				 uint64_t ahead_max)
{
	uint64_t size = WINDOW_GROWTH * (last->to - last->from);

	if (size < OBJECT_WINDOW_FIRST)
		size = OBJECT_WINDOW_FIRST;
	if (size > OBJECT_WINDOW_MAX)
		size = OBJECT_WINDOW_MAX;
	if (size > ahead_max / USUAL_EXPANSION)
		size = ahead_max / USUAL_EXPANSION + 1;
	return size;
}

/* Returns where the listing has stopped; `last_r` is the last record seen. */
static uint64_t list_records(struct object_range *range, struct store_txn *txn,
			     struct mailgroup_place *last_r)
{
	const struct object_window *window = &range->window;
	struct range_record record = { .err = ERR_CANCELLED };
	uint64_t offset = window->from;
	struct buf list = { 0 };

	while (offset < window->to && range->count < OBJECT_RANGE_RECORDS_MAX &&
	       mailgroup_place_next(txn, &window->object, offset,
				    &record.place) &&
	       record.place.offset < window->to) {
		bool is_wanted = sha256_eq(&record.place.hash, &range->wanted);

		*last_r = record.place;
		offset = record.place.offset + record.place.length;
		/* A large record would delay all others, perhaps in vain. */
		if ((!is_wanted && record.place.length > OBJECT_WINDOW_MAX) ||
		    object_cache_has(range->cache, &record.place.hash))
			continue;
		buf_add(&list, &record, sizeof(record));
		range->count++;
	}
	range->records = (void *)list.data;
	return range->count < OBJECT_RANGE_RECORDS_MAX && offset < window->to
		       ? window->to
		       : offset;
}

/* Where the mailbox of an object's last record goes on. */
static bool find_sequel(struct store_txn *txn,
			const struct mailgroup_place *last,
			struct mailgroup_place *place_r)
{
	struct mailgroup_body_position at;
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	bool found;

	if (!object_body_position(txn, &last->hash, &at) ||
	    at.uid == UINT32_MAX)
		return false;
	mailgroup_walk_begin(&walk, txn, at.mailbox, 0, at.uid + 1, UINT32_MAX,
			     MAILGROUP_FIXED);
	found = mailgroup_walk_next(&walk, &row);
	mailgroup_walk_end(&walk);
	return found && mailgroup_place_find(txn, &row.hash, place_r) &&
	       !object_id_eq(&place_r->object, &last->object);
}

static void plan_next(struct object_range *range, struct store_txn *txn,
		      uint64_t end, const struct mailgroup_place *last)
{
	const struct sha256 none = { { 0 } };
	struct object_window next = range->window;
	uint64_t size = object_window_next_size(&next, range->ahead_max);
	struct mailgroup_place place;

	if (next.goes_back) {
		if (next.from == 0)
			return;
		next.to = next.from;
		next.from -= next.from < size ? next.from : size;
	} else if (mailgroup_place_next(txn, &next.object, end, &place) ||
		   find_sequel(txn, last, &place)) {
		next.object = place.object;
		next.from = place.offset;
		next.to = place.offset + size;
	} else {
		return;
	}
	range->next = mem_alloc(sizeof(next));
	*range->next = next;
	/* A reader of a few messages must not start the next window. */
	range->marked =
		sha256_eq(&range->wanted, &none) ? 0 : (range->count + 3) / 4;
	if (range->marked == range->count)
		range->marked--;
	if (next.goes_back)
		range->marked = range->count - 1 - range->marked;
}

enum err object_range_plan(struct object_range *range)
{
	struct mailgroup_object object;
	struct mailgroup_place last;
	struct store_txn *txn;
	bool is_listed;

	if (!node_read_begin(range->node, range->window.group, &txn))
		return ERR_UNAVAILABLE;
	is_listed = mailgroup_object_find(txn, &range->window.object, &object);
	if (is_listed) {
		uint64_t end = list_records(range, txn, &last);

		if (range->count > 0 && !range->is_single &&
		    !range->window.is_run)
			plan_next(range, txn, end, &last);
	}
	if (!node_read_end(&txn))
		return ERR_UNAVAILABLE;
	if (!is_listed)
		return ERR_NOTFOUND;
	if (range->count > 0)
		range->offset = range->records[0].place.offset;
	range->cipher =
		key_ring_find(objects_keys(range->node->objects), object.key);
	return range->cipher ? ERR_NONE : ERR_DENIED;
}

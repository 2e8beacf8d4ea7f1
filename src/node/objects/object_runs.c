/*
 * Read-ahead along a mailbox. Mail that has grown old over time lies in many
 * objects, with a run of records in each.
 */
#include "node/objects/object_range.h"

/* The runs take as many bytes as the window after one of this size. */
#define RUNS_AFTER (2u << 20)

#define LOOK_BEHIND 256 /* UIDs */
#define LOOK_AHEAD 8192
#define READ_IN_TURN 2      /* messages that show a reader's direction */
#define RUN_GAP (16u << 10) /* bytes between its records */

static void note_message(void *arg, const struct sha256 *hash unused_arg,
			 uint64_t mailbox, uint32_t uid)
{
	*(struct mailgroup_body_position *)arg =
		(struct mailgroup_body_position){ mailbox, uid };
}

bool object_body_position(struct store_txn *txn, const struct sha256 *hash,
			  struct mailgroup_body_position *at_r)
{
	return mailgroup_body_messages(txn, hash, 1, note_message, at_r) > 0;
}

/* The bodies of the messages on one side of a message. */
struct side {
	struct buf hashes; /* by UID */
	size_t count;
	bool is_below;
};

static struct side read_side(struct store_txn *txn,
			     struct mailgroup_body_position at, bool is_below,
			     uint32_t span)
{
	const uint32_t room = is_below ? at.uid - 1 : UINT32_MAX - at.uid;
	struct side side = { .is_below = is_below };
	struct mailgroup_walk walk;
	struct mailgroup_row row;

	if (span > room)
		span = room;
	if (span == 0)
		return side;
	mailgroup_walk_begin(&walk, txn, at.mailbox, 0,
			     is_below ? at.uid - span : at.uid + 1,
			     is_below ? at.uid - 1 : at.uid + span,
			     MAILGROUP_FIXED);
	for (; mailgroup_walk_next(&walk, &row); side.count++)
		buf_add(&side.hashes, &row.hash, sizeof(row.hash));
	mailgroup_walk_end(&walk);
	return side;
}

/* The nearest is number 0. */
static const struct sha256 *side_at(const struct side *side, size_t i)
{
	return (const struct sha256 *)side->hashes.data +
	       (side->is_below ? side->count - 1 - i : i);
}

/* Has a reader come from that side, and from another object? */
static bool has_come_from(struct store_txn *txn, struct object_cache *cache,
			  const struct mailgroup_place *wanted,
			  struct mailgroup_body_position at, bool is_below)
{
	struct side side = read_side(txn, at, is_below, LOOK_BEHIND);
	bool has_come = side.count >= READ_IN_TURN;
	struct mailgroup_place last;

	for (size_t i = 0; i < READ_IN_TURN && has_come; i++)
		has_come = object_cache_has(cache, side_at(&side, i));
	has_come = has_come &&
		   mailgroup_place_find(txn, side_at(&side, 0), &last) &&
		   !object_id_eq(&last.object, &wanted->object);
	buf_fini(&side.hashes);
	return has_come;
}

/* False: it would take one run too many. */
static bool add_record(struct object_runs *runs,
		       const struct mailgroup_place *place)
{
	const uint64_t end = place->offset + place->length;
	struct object_window *run = runs->at;

	while (run < runs->at + runs->count &&
	       (!object_id_eq(&run->object, &place->object) ||
		place->offset > run->to + RUN_GAP || run->from > end + RUN_GAP))
		run++;
	if (run == runs->at + OBJECT_RUNS_MAX)
		return false;
	if (run == runs->at + runs->count) {
		runs->count++;
		*run = (struct object_window){ .object = place->object,
					       .from = place->offset,
					       .to = place->offset,
					       .is_run = true };
	}
	runs->bytes -= run->to - run->from;
	if (run->from > place->offset)
		run->from = place->offset;
	if (run->to < end)
		run->to = end;
	runs->bytes += run->to - run->from;
	return true;
}

void object_runs_plan(struct store_txn *txn, struct object_cache *cache,
		      const struct mailgroup_place *wanted, uint64_t ahead_max,
		      struct object_runs *runs)
{
	const uint64_t bytes_max = object_window_next_size(
		&(struct object_window){ .to = RUNS_AFTER }, ahead_max);
	struct mailgroup_body_position at;
	struct mailgroup_place place;
	struct side ahead;
	bool goes_back;

	if (!object_body_position(txn, &wanted->hash, &at))
		return;
	goes_back = !has_come_from(txn, cache, wanted, at, true);
	if (goes_back && !has_come_from(txn, cache, wanted, at, false))
		return;
	ahead = read_side(txn, at, goes_back, LOOK_AHEAD);
	add_record(runs, wanted);
	for (size_t i = 0; i < ahead.count; i++) {
		const struct sha256 *hash = side_at(&ahead, i);

		if (!object_cache_has(cache, hash) &&
		    mailgroup_place_find(txn, hash, &place) &&
		    (runs->bytes + place.length > bytes_max ||
		     !add_record(runs, &place)))
			break;
	}
	buf_fini(&ahead.hashes);
}

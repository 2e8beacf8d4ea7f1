/*
 * Questions about a mail group.
 *
 * Nothing at or above UIDNEXT, or above HIGHESTMODSEQ, is seen by any of them:
 * that is where a COPY in the making has its rows. Failures: what cannot be
 * read ends the answer, and the transaction knows why.
 */
#include "cluster/mailgroup/mailgroup.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_bits.h"
#include "cluster/mailgroup/mailgroup_changes.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/row.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "store/tables/read_ahead.h"

/* So many UIDs share a leaf or two, and to pass them costs less than a seek. */
#define WALK_NEARBY 8

/* Ranges that one request for read-ahead may cover. */
#define WALK_EXPECTED_RANGES_MAX 256

/* ---- STATUS, SELECT ---- */

void mailgroup_status_get(struct store_txn *txn, uint64_t mailbox,
			  uint64_t user, struct mailgroup_status *status_r)
{
	struct mailgroup_mailbox row;
	struct mailgroup_sealed sealed;
	uint32_t seen;

	if (mailgroup_is_absent(txn, mailbox)) {
		*status_r = (struct mailgroup_status){ .uidnext = 1 };
		return;
	}
	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	seen = mailgroup_seen_count_get(txn, mailbox,
					mailgroup_reader(&row, user));
	row_want(txn, seen <= row.exists);
	*status_r = (struct mailgroup_status){
		.exists = row.exists,
		.unseen = seen <= row.exists ? row.exists - seen : 0,
		.deleted = row.deleted,
		.uidnext = row.uidnext,
		.highestmodseq = row.highestmodseq,
		.size = row.size,
		.deleted_size = row.deleted_size,
		.recent = row.recent,
		.sealed = mailgroup_sealed_get(txn, mailbox, &sealed),
	};
}

uint32_t mailgroup_recent_count(struct store_txn *txn, uint64_t mailbox,
				const struct mailgroup_status *status)
{
	struct mailgroup_bits_of of = mailgroup_bits_uids(mailbox);
	uint32_t chunk = status->recent - status->recent % MAILGROUP_CHUNK;

	if (status->recent == 0 || status->recent >= status->uidnext)
		return 0;
	return mailgroup_bits_between(txn, &of, chunk, status->uidnext) -
	       mailgroup_bits_between(txn, &of, chunk, status->recent);
}

void mailgroup_uids(struct store_txn *txn, uint64_t mailbox,
		    struct uidset *uids_r)
{
	struct mailgroup_bits_of of = mailgroup_bits_uids(mailbox);
	struct mailgroup_mailbox row;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	mailgroup_bits_add_to(txn, &of, row.uidnext, uids_r);
}

void mailgroup_seen(struct store_txn *txn, uint64_t mailbox, uint64_t user,
		    struct uidset *uids_r)
{
	struct mailgroup_bits_of of = mailgroup_bits_seen(mailbox, user);
	struct mailgroup_mailbox row;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	of.user = mailgroup_reader(&row, user);
	mailgroup_bits_add_to(txn, &of, row.uidnext, uids_r);
}

/* The lowest UID of a chunk that exists and was not seen; 0: none. */
static uint32_t chunk_first_unseen(uint32_t chunk, struct slice uids,
				   struct slice seen)
{
	for (uint32_t i = 0; i < uids.len; i++) {
		unsigned known = i < seen.len ? seen.data[i] : 0;
		unsigned left = uids.data[i] & ~known;

		if (left != 0)
			return chunk * MAILGROUP_CHUNK + i * 8 +
			       (uint32_t)__builtin_ctz(left);
	}
	return 0;
}

uint32_t mailgroup_first_unseen(struct store_txn *txn, uint64_t mailbox,
				uint64_t user)
{
	struct mailgroup_bits_of seen = mailgroup_bits_seen(mailbox, user);
	struct store_key prefix = mailgroup_number_key(mailbox);
	struct mailgroup_mailbox row;
	struct store_cursor cursor;
	uint32_t uid = 0;
	bool on;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	seen.user = mailgroup_reader(&row, user);
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_UIDS);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	on = store_cursor_seek(&cursor, store_key_slice(&prefix));
	while (on && uid == 0 &&
	       store_cursor_in(&cursor, store_key_slice(&prefix))) {
		struct slice key = slice_from(cursor.key, prefix.len);
		uint32_t chunk = 0;

		row_want(txn, store_key_take_u32(&key, &chunk));
		uid = chunk_first_unseen(chunk, cursor.value.fields,
					 mailgroup_bits_get(txn, &seen, chunk));
		on = store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
	return uid < row.uidnext ? uid : 0;
}

/* ---- messages ---- */

static void fill_state(struct mailgroup_row *row,
		       const struct mailgroup_state *state, bool seen)
{
	row->modseq = state->modseq;
	row->flags = (uint8_t)(state->flags | (seen ? MAILGROUP_SEEN : 0));
	keyword_set_copy(&row->keywords, &state->keywords);
}

static void fill_fixed(struct mailgroup_row *row,
		       const struct mailgroup_fixed *fixed)
{
	row->date_s = fixed->date_s;
	row->zone_min = fixed->zone_min;
	row->saved_ms = fixed->saved_ms;
	row->removal = fixed->removal;
	row->size = fixed->size;
	row->hash = fixed->hash;
	row->structure = fixed->structure;
}

bool mailgroup_row_find(struct store_txn *txn, uint64_t mailbox, uint64_t user,
			uint32_t uid, unsigned parts,
			struct mailgroup_row *row_r)
{
	struct mailgroup_walk walk;
	bool found;

	mailgroup_walk_begin(&walk, txn, mailbox, user, uid, uid, parts);
	found = mailgroup_walk_next(&walk, row_r);
	mailgroup_walk_end(&walk);
	return found;
}

static void walk_seek(struct mailgroup_walk *walk)
{
	struct store_key key =
		mailgroup_message_key(walk->mailbox, walk->range.first);

	if ((walk->parts & MAILGROUP_STATE) != 0)
		store_cursor_seek(&walk->state, store_key_slice(&key));
	if ((walk->parts & MAILGROUP_FIXED) != 0)
		store_cursor_seek(&walk->fixed, store_key_slice(&key));
}

/*
 * Requests the leaves of the range and of those that follow it closely. A walk
 * without a last UID may end anywhere, so nothing is expected of it.
 */
static void walk_expect(struct mailgroup_walk *walk)
{
	size_t end = walk->next + WALK_EXPECTED_RANGES_MAX;
	uint32_t last = walk->range.last;
	uint32_t more = last - walk->range.first; /* UIDs after the first */
	struct store_key from;
	struct store_key to;

	for (size_t i = walk->next;
	     i < end && i < walk->uids.count &&
	     walk->uids.ranges[i].first - last <= WALK_NEARBY;
	     i++) {
		last = walk->uids.ranges[i].last;
		more += last - walk->uids.ranges[i].first + 1;
	}
	walk->expected = last;
	if (last == UINT32_MAX || last <= walk->range.first ||
	    more < WALK_NEARBY)
		return;
	from = mailgroup_message_key(walk->mailbox, walk->range.first);
	to = mailgroup_message_key(walk->mailbox, last);
	store_cursor_expect(&walk->state, store_key_slice(&from),
			    store_key_slice(&to));
	store_cursor_expect(&walk->fixed, store_key_slice(&from),
			    store_key_slice(&to));
}

/* The cursor of a part that is not wanted stays closed. */
static void walk_open(struct mailgroup_walk *walk, struct store_txn *txn,
		      uint64_t mailbox, uint64_t user, unsigned parts)
{
	struct store_key prefix = mailgroup_number_key(mailbox);
	struct mailgroup_mailbox row;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	*walk = (struct mailgroup_walk){
		.txn = txn,
		.mailbox = mailbox,
		.user = mailgroup_reader(&row, user),
		.uidnext = row.uidnext,
		.parts = parts,
		.seen_chunk = UINT32_MAX,
	};
	if ((parts & MAILGROUP_STATE) != 0)
		store_cursor_init(&walk->state, txn, MAILGROUP_TABLE_STATE);
	if ((parts & MAILGROUP_FIXED) != 0)
		store_cursor_init(&walk->fixed, txn, MAILGROUP_TABLE_FIXED);
	store_cursor_bound(&walk->state, store_key_slice(&prefix));
	store_cursor_bound(&walk->fixed, store_key_slice(&prefix));
}

void mailgroup_walk_begin(struct mailgroup_walk *walk, struct store_txn *txn,
			  uint64_t mailbox, uint64_t user, uint32_t first,
			  uint32_t last, unsigned parts)
{
	walk_open(walk, txn, mailbox, user, parts);
	walk->range = (struct uid_range){ first, last };
	walk_expect(walk);
	walk_seek(walk);
}

/* Takes the next range that ends at `uid` or after it; false: there is none. */
static bool walk_next_range(struct mailgroup_walk *walk, uint32_t uid)
{
	walk->next = uidset_find(&walk->uids, walk->next, uid);
	if (walk->next == walk->uids.count)
		return false;
	walk->range = walk->uids.ranges[walk->next++];
	walk->range.first = max_u32(walk->range.first, uid);
	if (walk->range.first > walk->expected)
		walk_expect(walk);
	return true;
}

void mailgroup_walk_begin_set(struct mailgroup_walk *walk,
			      struct store_txn *txn, uint64_t mailbox,
			      uint64_t user, const struct uidset *uids,
			      uint32_t from, unsigned parts)
{
	walk_open(walk, txn, mailbox, user, parts);
	walk->uids = *uids;
	if (walk_next_range(walk, from))
		walk_seek(walk);
}

void mailgroup_walk_end(struct mailgroup_walk *walk)
{
	store_cursor_fini(&walk->state);
	store_cursor_fini(&walk->fixed);
}

static bool walk_seen(struct mailgroup_walk *walk, uint32_t uid)
{
	uint32_t chunk = uid / MAILGROUP_CHUNK;

	if (walk->seen_chunk != chunk) {
		struct mailgroup_bits_of of =
			mailgroup_bits_seen(walk->mailbox, walk->user);

		walk->seen = mailgroup_bits_get(walk->txn, &of, chunk);
		walk->seen_chunk = chunk;
	}
	return mailgroup_bit(walk->seen, uid);
}

/* The UID under a cursor; false: it is past the end of the walk. */
static bool walk_uid(struct mailgroup_walk *walk,
		     const struct store_cursor *cursor, uint32_t *uid_r)
{
	uint64_t mailbox;

	return cursor->valid &&
	       mailgroup_take_message_key(walk->txn, cursor->key, &mailbox,
					  uid_r) &&
	       mailbox == walk->mailbox && *uid_r < walk->uidnext;
}

/* Passes the rows that are not wanted; false: no wanted one is left. */
static bool walk_find(struct mailgroup_walk *walk, uint32_t *uid_r)
{
	const struct store_cursor *cursor = (walk->parts & MAILGROUP_STATE) != 0
						    ? &walk->state
						    : &walk->fixed;

	while (walk_uid(walk, cursor, uid_r)) {
		if (*uid_r > walk->range.last && !walk_next_range(walk, *uid_r))
			return false;
		if (*uid_r >= walk->range.first)
			return true;
		if (walk->range.first - *uid_r > WALK_NEARBY) {
			walk_seek(walk);
			continue;
		}
		if (walk->state.valid)
			store_cursor_next(&walk->state);
		if (walk->fixed.valid)
			store_cursor_next(&walk->fixed);
	}
	return false;
}

static bool walk_state(struct mailgroup_walk *walk, struct mailgroup_row *row_r)
{
	struct mailgroup_state state;

	if (!mailgroup_state_of_value(walk->txn, &walk->state.value, &state))
		return false;
	fill_state(row_r, &state, walk_seen(walk, row_r->uid));
	store_cursor_next(&walk->state);
	return true;
}

static bool walk_fixed(struct mailgroup_walk *walk, struct mailgroup_row *row_r)
{
	struct mailgroup_fixed fixed;

	if (!mailgroup_fixed_of_value(walk->txn, &walk->fixed.value, &fixed))
		return false;
	fill_fixed(row_r, &fixed);
	store_cursor_next(&walk->fixed);
	return true;
}

bool mailgroup_walk_next(struct mailgroup_walk *walk,
			 struct mailgroup_row *row_r)
{
	bool state = (walk->parts & MAILGROUP_STATE) != 0;
	bool fixed = (walk->parts & MAILGROUP_FIXED) != 0;
	uint32_t uid;

	memset(row_r, 0,
	       offsetof(struct mailgroup_row, keywords) + KEYWORD_SET_HEAD);
	if (!walk_find(walk, &row_r->uid))
		return false;
	/* Both tables have the same messages. */
	if (state && fixed &&
	    !row_want(walk->txn,
		      walk_uid(walk, &walk->fixed, &uid) && uid == row_r->uid))
		return false;
	return (!state || walk_state(walk, row_r)) &&
	       (!fixed || walk_fixed(walk, row_r));
}

/* ---- CONDSTORE and QRESYNC ---- */

/*
 * Adds ranges that were collected in any order: sorted first, because a set
 * grows in constant time only at its end.
 */
static void add_ranges(struct buf *ranges, struct uidset *uids_r)
{
	size_t count = ranges->len / sizeof(struct uid_range);
	struct uid_range range;

	if (count == 0)
		return;
	qsort(ranges->data, count, sizeof(range), uid_range_compare);
	for (size_t i = 0; i < count; i++) {
		memcpy(&range, ranges->data + i * sizeof(range), sizeof(range));
		uidset_add(uids_r, range.first, range.last);
	}
}

/* The UID under a cursor of the MODSEQ index. False: it is outside `row`. */
static bool indexed_uid(const struct store_cursor *cursor, uint64_t mailbox,
			const struct mailgroup_mailbox *row, uint32_t *uid_r,
			uint64_t *modseq_r)
{
	struct slice key = cursor->key;
	uint64_t found = 0;

	return cursor->valid &&
	       row_want(cursor->txn,
			store_key_take_u64(&key, &found) &&
				store_key_take_u64(&key, modseq_r) &&
				store_key_take_u32(&key, uid_r)) &&
	       found == mailbox && *modseq_r <= row->highestmodseq;
}

static void collect_uid(struct buf *ranges, uint32_t uid)
{
	const struct uid_range range = { uid, uid };

	buf_add(ranges, &range, sizeof(range));
}

/* Private changes count only in messages with a MODSEQ of `own` or more. */
static bool try_changed(struct store_txn *txn, uint64_t mailbox, uint64_t since,
			uint64_t own, uint64_t limit, struct uidset *uids_r)
{
	struct store_key prefix = mailgroup_number_key(mailbox);
	struct store_key from = mailgroup_modseq_key(mailbox, since + 1, 0);
	struct mailgroup_mailbox row;
	struct store_cursor cursor;
	struct buf ranges = { 0 };
	uint64_t count = 0;
	uint64_t modseq = 0;
	uint32_t uid = 0;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	if (since >= row.highestmodseq)
		return true;
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_BY_MODSEQ);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	store_cursor_seek(&cursor, store_key_slice(&from));
	while (indexed_uid(&cursor, mailbox, &row, &uid, &modseq) &&
	       ++count <= limit) {
		if (modseq >= own ||
		    mailgroup_private_span(txn, &cursor.value) < modseq - since)
			collect_uid(&ranges, uid);
		store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
	if (count <= limit)
		add_ranges(&ranges, uids_r);
	buf_fini(&ranges);
	return count <= limit;
}

/* Each command for staged mail raises the floor to HIGHESTMODSEQ. */
bool mailgroup_continues(struct store_txn *txn, uint64_t mailbox,
			 uint64_t modseq)
{
	struct mailgroup_mailbox row;

	return mailgroup_mailbox_get(txn, mailbox, &row) &&
	       row.vanished_floor < modseq && modseq <= row.highestmodseq;
}

bool mailgroup_try_changed(struct store_txn *txn, uint64_t mailbox,
			   uint64_t since, uint64_t limit,
			   struct uidset *uids_r)
{
	return try_changed(txn, mailbox, since, 0, limit, uids_r);
}

bool mailgroup_try_changed_for(struct store_txn *txn, uint64_t mailbox,
			       uint64_t user, uint64_t since, uint64_t limit,
			       struct uidset *uids_r)
{
	struct mailgroup_seen_row seen =
		mailgroup_seen_row_get(txn, mailbox, user);
	uint64_t own = UINT64_MAX; /* the user's first private change since */

	if (seen.changed > since)
		own = seen.changed_before > since ? 0 : seen.changed;
	return try_changed(txn, mailbox, since, own, limit, uids_r);
}

void mailgroup_changed(struct store_txn *txn, uint64_t mailbox, uint64_t since,
		       struct uidset *uids_r)
{
	bool complete =
		mailgroup_try_changed(txn, mailbox, since, UINT64_MAX, uids_r);

	MUST(complete);
}

bool mailgroup_try_deleted(struct store_txn *txn, uint64_t mailbox,
			   uint64_t limit, struct uidset *uids_r)
{
	struct mailgroup_mailbox row;
	struct mailgroup_state state;
	struct store_cursor cursor;
	struct store_key end;
	struct buf ranges = { 0 };
	uint64_t modseq = 0;
	uint32_t missing;
	uint32_t uid = 0;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	missing = row.deleted;
	if (missing == 0)
		return true;
	end = mailgroup_modseq_key(mailbox, row.highestmodseq + 1, 0);
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_BY_MODSEQ);
	store_cursor_seek_before(&cursor, store_key_slice(&end));
	for (; missing <= limit &&
	       indexed_uid(&cursor, mailbox, &row, &uid, &modseq);
	     limit--) {
		if (mailgroup_state_get(txn, mailbox, uid, &state) &&
		    (state.flags & MAILGROUP_DELETED) != 0) {
			collect_uid(&ranges, uid);
			if (--missing == 0)
				break;
		}
		store_cursor_prev(&cursor);
	}
	store_cursor_fini(&cursor);
	if (missing == 0)
		add_ranges(&ranges, uids_r);
	buf_fini(&ranges);
	return missing == 0;
}

bool mailgroup_vanished(struct store_txn *txn, uint64_t mailbox, uint64_t since,
			struct uidset *uids_r)
{
	struct store_key prefix = mailgroup_number_key(mailbox);
	struct store_key from;
	struct mailgroup_mailbox row;
	struct store_cursor cursor;
	struct buf ranges = { 0 };
	bool on;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	if (since >= row.highestmodseq)
		return true;
	from = mailgroup_vanished_key(mailbox, since + 1);
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_VANISHED);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	on = store_cursor_seek(&cursor, store_key_slice(&from));
	while (on && store_cursor_in(&cursor, store_key_slice(&prefix))) {
		struct uidset uids;

		if (mailgroup_vanished_of_value(txn, &cursor.value, &uids))
			buf_add(&ranges, uids.ranges,
				uids.count * sizeof(*uids.ranges));
		uidset_fini(&uids);
		on = store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
	add_ranges(&ranges, uids_r);
	buf_fini(&ranges);
	return since >= row.vanished_floor;
}

/* ---- deliveries ---- */

/* ---- bodies ---- */

bool mailgroup_bodies(struct store_txn *txn,
		      struct mailgroup_body_position *position, unsigned rows,
		      mailgroup_body *body, void *arg)
{
	struct store_key from =
		mailgroup_message_key(position->mailbox, position->uid);
	struct mailgroup_fixed fixed;
	struct store_cursor cursor;
	bool on;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_FIXED);
	on = store_cursor_seek(&cursor, store_key_slice(&from));
	while (on &&
	       mailgroup_take_message_key(txn, cursor.key, &position->mailbox,
					  &position->uid)) {
		if (rows-- == 0)
			break;
		if (mailgroup_fixed_of_value(txn, &cursor.value, &fixed))
			body(arg, &fixed.hash, position->mailbox,
			     position->uid);
		on = store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
	return on && store_txn_error(txn) == ERR_NONE;
}

void mailgroup_bodies_from(struct store_txn *txn, uint64_t mailbox,
			   uint32_t uid, mailgroup_body *body, void *arg)
{
	struct store_key prefix = mailgroup_number_key(mailbox);
	struct store_key from = mailgroup_message_key(mailbox, uid);
	struct mailgroup_fixed fixed;
	struct store_cursor cursor;
	bool on;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_FIXED);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	on = store_cursor_seek(&cursor, store_key_slice(&from));
	while (on && store_cursor_in(&cursor, store_key_slice(&prefix))) {
		if (!mailgroup_take_message_key(txn, cursor.key, &mailbox,
						&uid))
			break;
		if (mailgroup_fixed_of_value(txn, &cursor.value, &fixed))
			body(arg, &fixed.hash, mailbox, uid);
		on = store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
}

uint64_t mailgroup_mailbox_next(struct store_txn *txn, uint64_t after)
{
	struct store_key from;
	struct store_cursor cursor;
	uint64_t mailbox = 0;

	if (after == UINT64_MAX)
		return 0;
	from = mailgroup_number_key(after + 1);
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_MAILBOX);
	if (store_cursor_seek(&cursor, store_key_slice(&from))) {
		struct slice key = cursor.key;

		row_want(txn, store_key_take_u64(&key, &mailbox));
	}
	store_cursor_fini(&cursor);
	return mailbox;
}

bool mailgroup_copying(struct store_txn *txn, uint64_t mailbox,
		       struct op_id *copy_r, uint64_t *since_ms_r)
{
	struct mailgroup_mailbox row;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	*copy_r = row.copying.id;
	*since_ms_r = row.copying.since_ms;
	return row.copying.id.turn != 0;
}

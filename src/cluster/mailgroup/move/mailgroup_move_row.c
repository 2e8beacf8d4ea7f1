/*
 * Keys and layouts of a move's rows (mailgroup_move_row.h). A damaged row fails
 * the transaction and reads as absent.
 */
#include "cluster/mailgroup/move/mailgroup_move_row.h"

#define TABLE MAILGROUP_TABLE_SEALED

static struct store_key tagged_key(uint64_t mailbox, uint8_t tag)
{
	struct store_key key = mailgroup_number_key(mailbox);

	store_key_u8(&key, tag);
	return key;
}

static struct store_key move_key(uint8_t tag, uint64_t move)
{
	struct store_key key = tagged_key(0, tag);

	store_key_u64(&key, move);
	return key;
}

/* ---- markers ---- */

static void marker_fields(struct codec *codec, struct mailgroup_marker *marker)
{
	marker->state =
		codec_enum(codec, marker->state, MAILGROUP_MARKER_CLOSING,
			   MAILGROUP_MARKER_COMPLETE);
	codec_var64(codec, &marker->move);
	codec_var32(codec, &marker->attempt);
	codec_var32(codec, &marker->messages);
}

struct mailgroup_marker mailgroup_marker_get(struct store_txn *txn,
					     uint64_t mailbox)
{
	struct store_key key = tagged_key(mailbox, 'm');
	struct mailgroup_marker marker = { 0 };

	return ROW_GET(txn, TABLE, store_key_slice(&key), marker_fields,
		       &marker)
		       ? marker
		       : (struct mailgroup_marker){ 0 };
}

void mailgroup_marker_put(struct mailgroup_apply *a, uint64_t mailbox,
			  struct mailgroup_marker marker)
{
	struct store_key key = tagged_key(mailbox, 'm');

	if (marker.state == MAILGROUP_MARKER_NONE) {
		store_del(a->txn, TABLE, store_key_slice(&key));
		return;
	}
	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key), marker_fields,
		marker);
}

/* ---- moves ---- */

static void move_fields(struct codec *codec, struct mailgroup_move_row *row)
{
	codec_var32(codec, &row->attempt);
	codec_bool(codec, &row->ended);
}

struct mailgroup_move_row mailgroup_move_row_get(struct store_txn *txn,
						 uint64_t move)
{
	struct store_key key = move_key('M', move);
	struct mailgroup_move_row row = { 0 };

	return ROW_GET(txn, TABLE, store_key_slice(&key), move_fields, &row)
		       ? row
		       : (struct mailgroup_move_row){ 0 };
}

void mailgroup_move_row_put(struct mailgroup_apply *a, uint64_t move,
			    struct mailgroup_move_row row)
{
	struct store_key key = move_key('M', move);

	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key), move_fields,
		row);
}

bool mailgroup_move_is_open(struct store_txn *txn, uint64_t move,
			    uint32_t attempt)
{
	struct mailgroup_move_row row = mailgroup_move_row_get(txn, move);

	return !row.ended && attempt > 0 && row.attempt == attempt;
}

void mailgroup_move_set_unclean(struct store_txn *txn, uint64_t move,
				bool unclean)
{
	struct store_key key = move_key('C', move);

	if (unclean)
		mailgroup_mark(txn, TABLE, &key);
	else
		store_del(txn, TABLE, store_key_slice(&key));
}

bool mailgroup_has_unfinished_move(struct store_txn *txn, uint64_t first)
{
	const struct store_key unclean = tagged_key(0, 'C');
	const struct store_key moves = tagged_key(0, 'M');
	struct store_key from = move_key('C', first);
	struct store_cursor cursor;
	bool found;

	store_cursor_init(&cursor, txn, TABLE);
	store_cursor_seek(&cursor, store_key_slice(&from));
	found = store_cursor_in(&cursor, store_key_slice(&unclean));
	store_cursor_bound(&cursor, store_key_slice(&moves));
	from = move_key('M', first);
	for (store_cursor_seek(&cursor, store_key_slice(&from));
	     !found && store_cursor_in(&cursor, store_key_slice(&moves));
	     store_cursor_next(&cursor)) {
		struct mailgroup_move_row row = { 0 };

		if (!ROW_READ(txn, &cursor.value, move_fields, &row))
			break;
		found = !row.ended;
	}
	store_cursor_fini(&cursor);
	return found;
}

/* ---- the mailboxes of a move ---- */

static struct store_key member_key(uint64_t move, uint64_t mailbox)
{
	struct store_key key = move_key('N', move);

	store_key_u64(&key, mailbox);
	return key;
}

uint64_t mailgroup_member_next(struct store_txn *txn, uint64_t move,
			       uint64_t after)
{
	struct store_key prefix = move_key('N', move);
	struct store_key from = member_key(move, after + 1);
	struct store_cursor cursor;
	uint64_t mailbox = 0;

	if (after == UINT64_MAX)
		return 0;
	store_cursor_init(&cursor, txn, TABLE);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	if (store_cursor_seek(&cursor, store_key_slice(&from)) &&
	    store_cursor_in(&cursor, store_key_slice(&prefix))) {
		struct slice key = slice_from(cursor.key, prefix.len);

		row_want(txn, store_key_take_u64(&key, &mailbox));
	}
	store_cursor_fini(&cursor);
	return mailbox;
}

void mailgroup_members(struct store_txn *txn, uint64_t move, struct buf *ids)
{
	struct store_key prefix = move_key('N', move);
	struct store_cursor cursor;

	store_cursor_init(&cursor, txn, TABLE);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	for (store_cursor_seek(&cursor, store_key_slice(&prefix));
	     store_cursor_in(&cursor, store_key_slice(&prefix));
	     store_cursor_next(&cursor)) {
		struct slice key = slice_from(cursor.key, prefix.len);
		uint64_t mailbox = 0;

		if (row_want(txn, store_key_take_u64(&key, &mailbox)))
			buf_add(ids, &mailbox, sizeof(mailbox));
	}
	store_cursor_fini(&cursor);
}

void mailgroup_member_add(struct store_txn *txn, uint64_t move,
			  uint64_t mailbox)
{
	struct store_key key = member_key(move, mailbox);

	mailgroup_mark(txn, TABLE, &key);
}

void mailgroup_member_remove(struct store_txn *txn, uint64_t move,
			     uint64_t mailbox)
{
	struct store_key key = member_key(move, mailbox);

	store_del(txn, TABLE, store_key_slice(&key));
}

/* ---- arrivals ---- */

uint64_t mailgroup_move_arrivals(struct store_txn *txn)
{
	struct store_key key = tagged_key(0, 'A');

	return row_number(txn, TABLE, store_key_slice(&key));
}

void mailgroup_move_count_arrival(struct mailgroup_apply *a)
{
	struct store_key key = tagged_key(0, 'A');
	uint64_t count = mailgroup_move_arrivals(a->txn) + 1;

	row_put_number(a->txn, a->scratch, TABLE, store_key_slice(&key), count);
}

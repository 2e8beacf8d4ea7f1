/*
 * MOVE_ROWS: writes the source's rows into the target's copy (model step U3).
 *
 * Counters are not kept in step with the rows; they come with the header. The
 * copy fits together only after an exact header, which makes it COMPLETE.
 */
#include "cluster/mailgroup/move/mailgroup_move_row.h"
#include "cluster/mailgroup/keywords/more_keywords.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "cluster/mailgroup/objects/objects_row.h"
#include "cluster/mailgroup/resource/resource_index.h"

/* The mailbox that the current run of items belongs to. */
struct receiving {
	struct mailgroup_apply *apply;
	uint64_t mailbox; /* 0: none yet */
	struct mailgroup_marker marker;
	struct mailgroup_bits uids;
	bool differs;
};

static enum err check_items(struct mailgroup_apply *a,
			    const struct mailgroup_move_rows *command)
{
	struct slice rest = command->items;
	struct mailgroup_item item;
	bool has_places = false;

	if (!mailgroup_move_is_open(a->txn, command->move, command->attempt))
		return ERR_DENIED;
	while (mailgroup_item_next(&rest, &item)) {
		struct mailgroup_marker marker =
			mailgroup_marker_get(a->txn, item.mailbox);

		if (marker.state < MAILGROUP_MARKER_INCOMING ||
		    marker.move != command->move ||
		    marker.attempt != command->attempt)
			return ERR_NOTFOUND;
		has_places |= item.kind == MAILGROUP_ITEM_PLACED;
	}
	return has_places && !mailgroup_refs_status(a->txn).filled ? ERR_END
								   : ERR_NONE;
}

static void select_mailbox(struct receiving *r, uint64_t mailbox)
{
	if (r->mailbox == mailbox)
		return;
	if (r->mailbox != 0) {
		mailgroup_bits_flush(&r->uids);
		mailgroup_marker_put(r->apply, r->mailbox, r->marker);
		mailgroup_touched(r->apply, r->mailbox);
	}
	r->mailbox = mailbox;
	if (mailbox == 0)
		return;
	r->marker = mailgroup_marker_get(r->apply->txn, mailbox);
	mailgroup_bits_init(&r->uids, r->apply->txn,
			    mailgroup_bits_uids(mailbox));
}

/* Removes the message from the MODSEQ index; false: there is no such one. */
static bool unindex(struct receiving *r, uint32_t uid)
{
	struct store_txn *txn = r->apply->txn;
	struct mailgroup_state old;
	struct store_key key;

	if (!mailgroup_state_get(txn, r->mailbox, uid, &old))
		return false;
	key = mailgroup_modseq_key(r->mailbox, old.modseq, uid);
	store_del(txn, MAILGROUP_TABLE_BY_MODSEQ, store_key_slice(&key));
	return true;
}

static void put_message(struct receiving *r, const struct mailgroup_item *item)
{
	struct mailgroup_apply *a = r->apply;
	struct store_key index =
		mailgroup_modseq_key(r->mailbox, item->state.modseq, item->uid);
	bool known = unindex(r, item->uid);

	if (!known && item->kind == MAILGROUP_ITEM_STATE) {
		r->differs = true;
		return;
	}
	if (item->kind != MAILGROUP_ITEM_STATE) {
		if (item->kind == MAILGROUP_ITEM_PLACED)
			objects_adopt_place(a, &item->object, &item->place,
					    item->head);
		mailgroup_ref_delete(a, r->mailbox, item->uid);
		mailgroup_ref_add(a, r->mailbox, item->uid, &item->fixed);
		resource_index_add(a, r->mailbox, item->uid);
	}
	mailgroup_state_put(a->txn, a->scratch, r->mailbox, item->uid,
			    &item->state);
	mailgroup_mark(a->txn, MAILGROUP_TABLE_BY_MODSEQ, &index);
	(void)mailgroup_bits_set(&r->uids, item->uid);
	r->marker.messages += !known;
}

static void remove_message(struct receiving *r, uint32_t uid)
{
	struct store_key key = mailgroup_message_key(r->mailbox, uid);

	if (!unindex(r, uid))
		return;
	resource_index_remove(r->apply, r->mailbox, uid);
	store_del(r->apply->txn, MAILGROUP_TABLE_STATE, store_key_slice(&key));
	mailgroup_ref_delete(r->apply, r->mailbox, uid);
	(void)mailgroup_bits_clear(&r->uids, uid);
	r->marker.messages--;
}

/* Empty bytes delete the row. */
static void put_bytes(struct receiving *r, unsigned table,
		      const struct store_key *key, struct slice bytes)
{
	if (bytes.len > 0)
		store_put(r->apply->txn, table, store_key_slice(key),
			  ROW_VERSION, bytes);
	else
		store_del(r->apply->txn, table, store_key_slice(key));
}

/* Drops the expunges that the source has forgotten since they were copied. */
static void trim_vanished(struct receiving *r, uint64_t floor)
{
	struct store_key prefix = mailgroup_number_key(r->mailbox);
	struct store_cursor cursor;
	uint64_t modseq;

	store_cursor_init(&cursor, r->apply->txn, MAILGROUP_TABLE_VANISHED);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	while (store_cursor_seek(&cursor, store_key_slice(&prefix)) &&
	       store_cursor_in(&cursor, store_key_slice(&prefix))) {
		struct slice key = slice_from(cursor.key, prefix.len);

		if (!store_key_take_u64(&key, &modseq) || modseq > floor)
			break;
		resource_deletion_remove(r->apply->txn, &cursor);
		store_cursor_del(&cursor);
	}
	store_cursor_fini(&cursor);
}

static void put_header(struct receiving *r, const struct mailgroup_item *item)
{
	const struct mailgroup_sealed sealed = { .since_ms = item->sealed_ms };
	struct mailgroup_apply *a = r->apply;

	mailgroup_mailbox_put(a->txn, a->scratch, r->mailbox, &item->row);
	if (item->sealed)
		mailgroup_sealed_put(a->txn, a->scratch, r->mailbox, &sealed);
	trim_vanished(r, item->row.vanished_floor);
	if (item->exact && r->marker.messages == item->row.exists)
		r->marker.state = MAILGROUP_MARKER_COMPLETE;
	else
		r->differs |= item->exact;
}

static void put_item(struct receiving *r, const struct mailgroup_item *item)
{
	struct mailgroup_apply *a = r->apply;
	struct store_key key;

	if (item->kind != MAILGROUP_ITEM_DELIVERED)
		r->marker.state = MAILGROUP_MARKER_INCOMING;
	switch (item->kind) {
	case MAILGROUP_ITEM_MESSAGE:
	case MAILGROUP_ITEM_PLACED:
	case MAILGROUP_ITEM_STATE:
		put_message(r, item);
		break;
	case MAILGROUP_ITEM_EXPUNGED:
		remove_message(r, item->uid);
		break;
	case MAILGROUP_ITEM_SEEN:
		key = mailgroup_seen_count_key(r->mailbox, item->user);
		store_key_u32(&key, item->number);
		put_bytes(r, MAILGROUP_TABLE_SEEN, &key, item->bytes);
		break;
	case MAILGROUP_ITEM_SEEN_COUNT:
		mailgroup_seen_row_put(
			a->txn, a->scratch, r->mailbox, item->user,
			(struct mailgroup_seen_row){ .count = item->number });
		break;
	case MAILGROUP_ITEM_VANISHED:
		key = mailgroup_vanished_key(r->mailbox, item->modseq);
		put_bytes(r, MAILGROUP_TABLE_VANISHED, &key, item->bytes);
		resource_deletion_add(a, r->mailbox, item->modseq);
		break;
	case MAILGROUP_ITEM_KEYWORDS:
		key = mailgroup_number_key(r->mailbox);
		put_bytes(r, MAILGROUP_TABLE_KEYWORD, &key, item->bytes);
		break;
	case MAILGROUP_ITEM_MORE_KEYWORDS:
		more_keywords_page_put(a->txn, a->scratch, r->mailbox,
				       item->number, item->bytes);
		break;
	case MAILGROUP_ITEM_DELIVERED:
		mailgroup_remember_delivery(a, &item->key, r->mailbox,
					    item->uid);
		break;
	case MAILGROUP_ITEM_RECORD:
		mailgroup_record_put(a, r->mailbox, &item->record);
		break;
	case MAILGROUP_ITEM_HEADER:
	case MAILGROUP_ITEM_HEADER_SEEN:
	case MAILGROUP_ITEM_HEADER_RECENT:
		put_header(r, item);
		break;
	}
}

enum err mailgroup_apply_move_rows(struct mailgroup_apply *a,
				   struct mailgroup_move_rows *command)
{
	struct receiving r = { .apply = a };
	struct mailgroup_item item;
	bool has_bodies = false;
	enum err err = check_items(a, command);

	if (err)
		return err;
	while (mailgroup_item_next(&command->items, &item)) {
		select_mailbox(&r, item.mailbox);
		put_item(&r, &item);
		has_bodies |= item.kind == MAILGROUP_ITEM_MESSAGE ||
			      item.kind == MAILGROUP_ITEM_PLACED;
	}
	select_mailbox(&r, 0);
	if (has_bodies)
		mailgroup_move_count_arrival(a);
	mailgroup_more_result_encode(
		&(struct mailgroup_more_result){ r.differs },
		&a->result->payload);
	return ERR_NONE;
}

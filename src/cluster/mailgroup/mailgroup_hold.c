/*
 * The rows of mailgroup_hold.h, in the table TIME, and their command. The row
 * of a hold that has ended stays, for its version.
 */
#include "cluster/mailgroup/mailgroup_hold.h"

#include "base/compare.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/move/mailgroup_move.h"

#define TABLE MAILGROUP_TABLE_TIME
#define PREFIX SLICE_LIT("H") /* of a key; the root follows */

static struct store_key key_of(uint64_t root)
{
	struct store_key key;

	store_key_init(&key);
	store_key_raw(&key, PREFIX);
	store_key_u64(&key, root);
	return key;
}

static void hold_fields(struct codec *codec, struct mailgroup_hold *hold)
{
	codec_var64(codec, &hold->version);
	codec_bool(shown_as(codec, "on"), &hold->on);
	codec_var64(codec, &hold->limit);
	codec_var64(codec, &hold->used);
}

struct mailgroup_hold mailgroup_hold_get(struct store_txn *txn, uint64_t root)
{
	struct store_key key = key_of(root);
	struct mailgroup_hold hold = { 0 };

	(void)ROW_GET(txn, TABLE, store_key_slice(&key), hold_fields, &hold);
	return hold;
}

static void put(struct mailgroup_apply *a, uint64_t root,
		struct mailgroup_hold hold)
{
	struct store_key key = key_of(root);

	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key), hold_fields,
		hold);
}

uint64_t mailgroup_hold_next(struct store_txn *txn, uint64_t after)
{
	struct store_key from = key_of(after + 1);
	struct store_cursor cursor;
	uint64_t root = 0;

	store_cursor_init(&cursor, txn, TABLE);
	store_cursor_bound(&cursor, PREFIX);
	if (store_cursor_seek(&cursor, store_key_slice(&from)) &&
	    store_cursor_in(&cursor, PREFIX)) {
		struct slice rest = slice_from(cursor.key, PREFIX.len);

		row_want(txn, store_key_take_u64(&rest, &root));
	}
	store_cursor_fini(&cursor);
	return root;
}

uint64_t mailgroup_held_root(struct store_txn *txn, uint64_t mailbox)
{
	struct mailgroup_mailbox row;

	if (!mailgroup_mailbox_get(txn, mailbox & ~MAILGROUP_KEPT_BIT, &row))
		return 0;
	return mailgroup_hold_get(txn, row.root).on ? row.root : 0;
}

bool mailgroup_holds_sealed(struct store_txn *txn, uint64_t mailbox)
{
	return mailgroup_held_root(txn, mailbox) != 0 &&
	       !mailgroup_is_purging(txn, mailbox);
}

/* ---- the bound ---- */

enum err mailgroup_hold_admit(const struct mailgroup_apply *a, uint64_t root,
			      uint64_t weight)
{
	const struct mailgroup_hold hold = mailgroup_hold_get(a->txn, root);

	return mailgroup_hold_has_room(&hold, weight) ? ERR_NONE : ERR_HELD;
}

void mailgroup_hold_charge(struct mailgroup_apply *a, uint64_t root,
			   uint64_t weight)
{
	struct mailgroup_hold hold = mailgroup_hold_get(a->txn, root);

	hold.used += weight;
	if (hold.on)
		put(a, root, hold);
}

/* What was deleted before the hold has not been charged. */
void mailgroup_hold_refund(struct mailgroup_apply *a, uint64_t root,
			   uint64_t weight)
{
	struct mailgroup_hold hold = mailgroup_hold_get(a->txn, root);

	hold.used -= min_u64(hold.used, weight);
	if (hold.on)
		put(a, root, hold);
}

/* ---- LEGAL_HOLD ---- */

void mailgroup_legal_hold_fields(struct codec *codec,
				 struct mailgroup_legal_hold *command)
{
	codec_var64(shown_as(codec, "root"), &command->root);
	codec_var64(codec, &command->anchor);
	codec_var64(codec, &command->move);
	codec_var32(codec, &command->attempt);
	hold_fields(codec, &command->hold);
	if (command->root == MAILGROUP_KEPT_ROOT)
		codec_fail(codec, ERR_INVALID);
}

enum err mailgroup_apply_legal_hold(struct mailgroup_apply *a,
				    struct mailgroup_legal_hold *command)
{
	struct mailgroup_hold old = mailgroup_hold_get(a->txn, command->root);
	struct mailgroup_hold now = command->hold;

	if (command->move != 0) {
		if (!mailgroup_move_is_open(a->txn, command->move,
					    command->attempt))
			return ERR_STALE;
		put(a, command->root, now);
		return ERR_NONE;
	}
	if (mailgroup_is_blocked(a->txn, command->anchor))
		return ERR_MOVED;
	now.used = now.on ? old.used : 0;
	if (now.version > old.version)
		put(a, command->root, now);
	return ERR_NONE;
}

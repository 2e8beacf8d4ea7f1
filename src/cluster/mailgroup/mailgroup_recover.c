/*
 * RECOVER: the group goes on from a state that may be older than what clients
 * have seen of it (raft/replica/replica_recover.h).
 *
 * A client keeps what it has read by UID, and what it knows by MODSEQ. Those
 * that were given out and lost must not come back with other messages, so every
 * mailbox goes on far behind them; and who asks what has changed since a MODSEQ
 * of before is told by what there is, as nobody knows what there was. Mailboxes
 * without a row are no exception: theirs may have been lost.
 *
 * Flags that were changed and lost are as they were before; a client sees that
 * when it reads them all anew.
 *
 * There are as many rows as mailboxes, all in one transaction: seconds, once.
 */
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/objects/objects_row.h"

/* At the end of a range half of what is left is passed by. */
static uint64_t passed_by(uint64_t from, uint64_t end, uint64_t wanted)
{
	uint64_t half = from < end ? (end - from) / 2 : 0;

	return half < wanted ? half : wanted;
}

static uint32_t next_uid(uint32_t uid)
{
	return uid +
	       (uint32_t)passed_by(uid, UINT32_MAX, MAILGROUP_RECOVER_UIDS);
}

static uint64_t next_modseq(uint64_t modseq)
{
	return modseq + passed_by(modseq, INT64_MAX, MAILGROUP_RECOVER_MODSEQS);
}

/* Nobody has seen its messages; its maker begins anew. */
static void drop_copy(struct mailgroup_box *box)
{
	struct mailgroup_copying *copying = &box->row.copying;
	struct uidset uids = { 0 };

	if (copying->id.turn == 0)
		return;
	if (copying->staged > 0)
		uidset_add(&uids, copying->first_uid,
			   copying->first_uid + copying->staged - 1);
	while (copying->staged > 0)
		mailgroup_box_unstage(box);
	mailgroup_box_forget_seen(box, &uids, false);
	uidset_fini(&uids);
	*copying = (struct mailgroup_copying){ 0 };
}

static void recover_mailbox(struct mailgroup_apply *a, uint64_t mailbox)
{
	struct mailgroup_box box;

	if (mailgroup_is_absent(a->txn, mailbox))
		return;
	mailgroup_box_open_sealed(&box, a, mailbox, 0);
	drop_copy(&box);
	box.row.uidnext = next_uid(box.row.uidnext);
	box.row.highestmodseq = next_modseq(box.row.highestmodseq);
	mailgroup_box_forget_vanished(&box);
	mailgroup_box_close(&box);
}

static void recover_mailboxes(struct mailgroup_apply *a)
{
	struct store_cursor cursor;
	bool on;

	store_cursor_init(&cursor, a->txn, MAILGROUP_TABLE_MAILBOX);
	on = store_cursor_seek(&cursor, SLICE_NONE);
	while (on) {
		struct slice key = cursor.key;
		uint64_t mailbox;

		if (!row_want(a->txn, store_key_take_u64(&key, &mailbox)))
			break;
		recover_mailbox(a, mailbox);
		arena_clear(a->arena);
		on = store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
}

void mailgroup_recover(struct mailgroup_apply *a)
{
	struct mailgroup_first first = mailgroup_first_get(a->txn);

	mailgroup_recover_claims(a);
	recover_mailboxes(a);
	mailgroup_recover_emails(a);
	object_row_count_forgets(a, MAILGROUP_RECOVER_FORGETS);
	first.uidnext = next_uid(first.uidnext);
	first.highestmodseq = next_modseq(first.highestmodseq);
	mailgroup_first_put(a->txn, a->scratch, &first);
}

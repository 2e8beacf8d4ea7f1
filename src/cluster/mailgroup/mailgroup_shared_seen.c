/*
 * SHARE_SEEN: one \Seen for all users of a mailbox, or one for each again.
 */
#include "cluster/mailgroup/mailgroup_apply.h"

static void set_state(struct mailgroup_mailbox *row,
		      const struct mailgroup_shared_seen *state)
{
	if (state->on != row->shared_seen.on) {
		row->shared_seen = *state;
		row->untouched = row->uidnext;
	}
	row->shared_seen.version = state->version;
}

/* Gives a new MODSEQ to the newest messages that await one. */
static void touch_messages(struct mailgroup_box *box)
{
	struct store_txn *txn = box->apply->txn;
	struct uidset uids = { 0 };
	uint64_t count;
	uint32_t first = 0;

	mailgroup_uids(txn, box->id, &uids);
	uidset_remove(&uids, box->row.untouched, UINT32_MAX);
	count = uidset_size(&uids);
	if (count > MAILGROUP_ROWS_MAX) {
		first = uidset_nth(&uids, count - MAILGROUP_ROWS_MAX);
		uidset_remove(&uids, 1, first - 1);
	}
	for (size_t i = 0; i < uids.count; i++)
		for (uint32_t uid = uids.ranges[i].first;
		     uid <= uids.ranges[i].last; uid++) {
			struct mailgroup_state state;

			if (row_want(txn, mailgroup_state_get(txn, box->id, uid,
							      &state)))
				mailgroup_box_change(box, uid, &state, &state);
		}
	box->row.untouched = first;
	uidset_fini(&uids);
}

void mailgroup_share_seen_fields(struct codec *codec,
				 struct mailgroup_share_seen *command)
{
	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &command->mailbox);
	codec_var64(codec, &command->root);
	codec_var64(codec, &command->state.version); /* 0: only a probe */
	codec_bool(shown_as(codec, "on"), &command->state.on);
	codec_var64(codec, &command->state.reader);
}

enum err mailgroup_apply_share_seen(struct mailgroup_apply *a,
				    struct mailgroup_share_seen *command)
{
	struct mailgroup_more_result result;
	struct mailgroup_box box;
	bool is_newer;
	enum err err =
		mailgroup_box_open(&box, a, command->mailbox, command->root);

	if (!err)
		err = mailgroup_box_may_change(&box);
	if (err)
		return err;
	is_newer = command->state.version > box.row.shared_seen.version;
	if (is_newer)
		set_state(&box.row, &command->state);
	if (is_newer || box.row.untouched > 0) {
		/* Backups and user moves notice a change by HIGHESTMODSEQ. */
		(void)mailgroup_box_modseq(&box);
		if (box.row.untouched > 0)
			touch_messages(&box);
		mailgroup_box_close(&box);
	}
	result.more = box.row.untouched > 0;
	mailgroup_more_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}

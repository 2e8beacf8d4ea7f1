/*
 * RESTORE: moves the messages of a deleted mailbox to its successor, a batch
 * with each command. Failures are refusals before anything is written.
 */
#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_copying.h"
#include "cluster/mailgroup/mailgroup_record.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "raft/apply/meta.h"

static void choose_first(struct mailgroup_apply *a, struct copying *c)
{
	struct uidset all = { 0 };
	struct uidset first = { 0 };
	uint64_t left = MAILGROUP_ROWS_MAX;

	mailgroup_uids(a->txn, c->source.id, &all);
	for (size_t i = 0; i < all.count && left > 0; i++) {
		uint32_t from = all.ranges[i].first;
		uint64_t count = (uint64_t)all.ranges[i].last - from + 1;

		count = count < left ? count : left;
		uidset_add(&first, from, (uint32_t)(from + count - 1));
		left -= count;
	}
	copying_choose(a, c, &first);
	uidset_fini(&first);
	uidset_fini(&all);
}

/* A user who was removed and added again has a new id, which is the root. */
static uint64_t heir_of(const struct copying *c)
{
	struct mailgroup_users users = mailgroup_box_users(&c->source);

	for (size_t i = 0; i < users.count; i++)
		if (users.ids[i] == c->target.row.root)
			return 0;
	return c->target.row.root;
}

static enum err restore_look(struct mailgroup_apply *a,
			     const struct mailgroup_restore *command,
			     struct copying *c)
{
	enum err err;

	if (mailgroup_is_blocked(a->txn, command->source) ||
	    mailgroup_is_blocked(a->txn, command->target))
		return ERR_MOVED;
	mailgroup_box_open_sealed(&c->source, a, command->source, 0);
	mailgroup_box_open_sealed(&c->target, a, command->target,
				  command->root);
	if (!c->source.sealed)
		return ERR_INVALID;
	if (mailgroup_is_purging(a->txn, command->source) ||
	    mailgroup_is_purging(a->txn, command->target))
		return ERR_NONE;
	if (c->source.row.claimed > 0)
		return ERR_INUSE;
	c->move = true;
	c->heir = heir_of(c);
	choose_first(a, c);
	err = mailgroup_box_has_room(&c->target, c->count);
	if (err == ERR_NONE)
		err = mailgroup_box_may_change(&c->source);
	return err == ERR_NONE ? copying_map_keywords(a, c) : err;
}

/*
 * After the messages, the kept ones follow. The source is purged next, so a
 * failure is a refusal. Below the feature level they are left behind.
 */
static enum err restore_kept_look(struct mailgroup_apply *a,
				  const struct mailgroup_restore *command,
				  struct copying *c)
{
	const struct mailgroup_target kept = {
		.mailbox = mailgroup_kept_id(command->target),
		.root = MAILGROUP_KEPT_ROOT,
	};
	enum err err;

	if (!mailgroup_kept_exists(a->txn, command->source) ||
	    mailgroup_is_purging(a->txn, command->source) ||
	    mailgroup_is_purging(a->txn, command->target) ||
	    mailgroup_kept_id(command->source) == kept.mailbox)
		return ERR_NONE;
	c->move = true;
	c->same_time = true;
	err = copying_open(a, c, mailgroup_kept_id(command->source), &kept);
	if (!err)
		err = mailgroup_box_may_change(&c->source);
	if (!err)
		choose_first(a, c);
	if (!err && c->count > 0)
		err = copying_keep_look(a, c);
	if (err)
		c->count = 0;
	return level_has(meta_feature_level(a->txn), FEATURE_LEGAL_HOLD)
		       ? err
		       : ERR_NONE;
}

/* New mail must not get the UID of a message that was expunged, either. */
static void keep_uids(struct copying *c, struct mailgroup_more_result *result)
{
	if (c->target.row.copying.id.turn != 0)
		return;
	if (c->count > 0) {
		c->same_uids = c->messages[0].uid >= c->target.row.uidnext;
		result->more = true;
	} else if (c->target.row.uidnext < c->source.row.uidnext) {
		c->target.row.uidnext = c->source.row.uidnext;
		mailgroup_box_close(&c->target);
	}
}

/* A hold finds the owner of kept messages by the row of their mailbox. */
static void record_root(struct mailgroup_apply *a, struct mailgroup_box *box)
{
	struct mailgroup_mailbox row;

	if (level_has(meta_feature_level(a->txn), FEATURE_LEGAL_HOLD) &&
	    (!mailgroup_mailbox_get(a->txn, box->id, &row) || row.root == 0))
		mailgroup_box_close(box);
}

void mailgroup_restore_fields(struct codec *codec,
			      struct mailgroup_restore *command)
{
	codec_var64(shown_as(codec, "source"), &command->source);
	codec_var64(shown_as(codec, "mailbox"), &command->target);
	codec_var64(codec, &command->root);
	if (command->source == command->target)
		codec_fail(codec, ERR_INVALID);
}

enum err mailgroup_apply_restore(struct mailgroup_apply *a,
				 struct mailgroup_restore *command)
{
	struct mailgroup_copy_result moved = { 0 };
	struct mailgroup_more_result result = { 0 };
	struct copying *c = ARENA_NEW(a->arena, struct copying);
	struct copying *kept = ARENA_NEW(a->arena, struct copying);
	enum err err = restore_look(a, command, c);

	if (!err && c->count == 0)
		err = restore_kept_look(a, command, kept);
	if (err)
		return err;
	if (c->move && a->command->kind == MAILGROUP_RESTORE_UIDS)
		keep_uids(c, &result);
	if (c->move && a->command->kind != MAILGROUP_RESTORE)
		result.more |= mailgroup_records_move(a, command->source,
						      command->target);
	if (c->count > 0) {
		copying_write(a, true, c, &moved);
		mailgroup_hold_refund(a, c->source.row.root, copying_weight(c));
		result.more |= c->source.row.exists > 0 ||
			       mailgroup_kept_exists(a->txn, command->source);
	} else if (kept->count > 0) {
		record_root(a, &c->target);
		copying_write(a, true, kept, &moved);
		result.more |= kept->source.row.exists > 0;
	}
	mailgroup_more_result_encode(&result, &a->result->payload);
	uidset_fini(&moved.copied);
	return ERR_NONE;
}

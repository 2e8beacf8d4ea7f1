/*
 * Keeps a deleted resource (resource_kept.h).
 */
#include "cluster/mailgroup/resource/resource_kept.h"

#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/resource/resource_index.h"
#include "cluster/mailgroup/resource/resource_personal.h"

void resource_keep(struct mailgroup_apply *a, uint64_t mailbox,
		   uint32_t message)
{
	struct mailgroup_box *kept = ARENA_NEW(a->arena, struct mailgroup_box);
	struct mailgroup_fixed fixed;

	if (mailgroup_is_kept_id(mailbox) ||
	    !mailgroup_fixed_get(a->txn, mailbox, message, &fixed) ||
	    mailgroup_box_open(kept, a, mailgroup_kept_id(mailbox),
			       MAILGROUP_KEPT_ROOT) ||
	    mailgroup_box_has_room(kept, 1))
		return;
	fixed.structure = arena_slice(a->arena, fixed.structure);
	fixed.saved_ms = a->command->proposed_at_ms;
	fixed.date_s = (int64_t)(fixed.saved_ms / 1000);
	(void)mailgroup_box_add(kept, &(struct mailgroup_state){ 0 }, &fixed);
	resource_personal_copy(kept, mailbox, message);
	mailgroup_box_close(kept);
	mailgroup_hold_charge(a, mailgroup_held_root(a->txn, mailbox),
			      mailgroup_hold_weight(fixed.size, 1));
}

/* ---- under a hold ---- */

/* A sharee's alarms and the records of meetings are not the owner's data. */
static bool is_held(struct store_txn *txn, uint64_t mailbox, uint32_t message,
		    struct mailgroup_fixed *fixed_r)
{
	struct resource_record record;

	return message != 0 && mailgroup_held_root(txn, mailbox) != 0 &&
	       mailgroup_fixed_get(txn, mailbox, message, fixed_r) &&
	       resource_record_decode(fixed_r->structure, &record) &&
	       record.kind != RESOURCE_PERSONAL_KIND &&
	       record.kind != RESOURCE_MEETING_KIND;
}

static enum err open_kept(struct mailgroup_apply *a, uint64_t mailbox,
			  struct mailgroup_box **kept_r)
{
	enum err err;

	*kept_r = ARENA_NEW(a->arena, struct mailgroup_box);
	err = mailgroup_box_open(*kept_r, a, mailgroup_kept_id(mailbox),
				 MAILGROUP_KEPT_ROOT);
	return err ? err : mailgroup_box_has_room(*kept_r, 1);
}

static void add_without_record(struct mailgroup_box *kept,
			       struct mailgroup_fixed fixed)
{
	fixed.structure = SLICE_NONE;
	(void)mailgroup_box_add(kept, &(struct mailgroup_state){ 0 }, &fixed);
}

enum err resource_hold_admit(struct mailgroup_apply *a, uint64_t mailbox,
			     uint32_t message)
{
	struct mailgroup_fixed fixed;
	struct mailgroup_box *kept;
	enum err err;

	if (!is_held(a->txn, mailbox, message, &fixed))
		return ERR_NONE;
	if (mailgroup_is_kept_id(mailbox))
		return ERR_HELD;
	err = mailgroup_hold_admit(a, mailgroup_held_root(a->txn, mailbox),
				   mailgroup_hold_weight(fixed.size, 1));
	return err ? err : open_kept(a, mailbox, &kept);
}

void resource_hold(struct mailgroup_apply *a, uint64_t mailbox,
		   uint32_t message)
{
	struct mailgroup_fixed fixed;
	struct mailgroup_box *kept;

	if (!is_held(a->txn, mailbox, message, &fixed) ||
	    open_kept(a, mailbox, &kept))
		return;
	fixed.saved_ms = a->command->proposed_at_ms;
	add_without_record(kept, fixed);
	mailgroup_box_close(kept);
	mailgroup_hold_charge(a, mailgroup_held_root(a->txn, mailbox),
			      mailgroup_hold_weight(fixed.size, 1));
}

void resource_hold_displaced(struct mailgroup_box *box)
{
	const struct uidset *uids = &box->displaced;
	struct mailgroup_fixed fixed;

	for (uint64_t n = 0; n < uidset_size(uids); n++) {
		uint32_t message = uidset_nth(uids, n);

		if (!mailgroup_is_kept_id(box->id))
			resource_hold(box->apply, box->id, message);
		else if (is_held(box->apply->txn, box->id, message, &fixed) &&
			 !mailgroup_box_has_room(box, 1))
			add_without_record(box, fixed);
	}
}

/*
 * RESOURCE_PUT, RESOURCE_DELETE and RESOURCE_COPY (resource.h). Each checks
 * first, and then either refuses or writes.
 */
#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/resource/resource_index.h"
#include "cluster/mailgroup/resource/resource_personal.h"
#include "cluster/mailgroup/resource/resource_kept.h"
#include "raft/apply/meta.h"

/* One command. A PUT has no source, and a DELETE no target. */
struct writing {
	struct mailgroup_apply *apply;
	struct mailgroup_box source;
	struct mailgroup_box target;
	struct resource resource; /* its slices are not the transaction's */
	struct slice source_name;
	bool moves;
	uint32_t replaced; /* message of the target; 0: none */
	uint64_t replaced_size;
	struct mailgroup_resource_result result;
};

static struct writing *writing_new(struct mailgroup_apply *a)
{
	struct writing *w = ARENA_NEW(a->arena, struct writing);

	w->apply = a;
	return w;
}

static enum err refuse(struct writing *w, enum resource_outcome outcome)
{
	w->result.outcome = outcome;
	return ERR_CANNOT;
}

static void answer(struct writing *w)
{
	if (w->result.outcome != 0)
		mailgroup_resource_result_encode(&w->result,
						 &w->apply->result->payload);
}

/* ---- looking ---- */

static enum err look_at_source(struct writing *w,
			       const struct mailgroup_resource_delete *source)
{
	struct mailgroup_apply *a = w->apply;
	struct resource *resource = &w->resource;
	enum err err = mailgroup_box_open(&w->source, a, source->mailbox, 0);

	if (err)
		return err;
	if (!resource_find(a->txn, source->mailbox, source->name, resource))
		return refuse(w, RESOURCE_MISSING);
	if (!resource_condition_holds(&source->condition, &resource->hash))
		return refuse(w, RESOURCE_CONDITION_FAILED);
	resource->record.uid = arena_slice(a->arena, resource->record.uid);
	w->source_name = source->name;
	return mailgroup_box_may_change(&w->source);
}

static bool moves_within(const struct writing *w)
{
	return w->moves && w->source.id == w->target.id;
}

/* RFC 4791 section 5.3.2.1. `old` has the name, or is NULL. */
static enum err look_at_uid(struct writing *w, const struct resource *old)
{
	struct store_txn *txn = w->apply->txn;
	struct store_key key =
		resource_uid_key(w->target.id, w->resource.record.uid);
	uint32_t holder = (uint32_t)resource_index_get(txn, &key);
	struct resource other;

	if (moves_within(w))
		holder = 0;
	if (holder == w->replaced)
		return ERR_NONE;
	if (holder != 0 && resource_get(txn, w->target.id, holder, &other))
		w->result.conflict = other.record.name;
	else if (old)
		w->result.conflict = old->record.name;
	return refuse(w, RESOURCE_UID_CONFLICT);
}

/* A user who is over quota may still shorten a resource, or move it. */
static enum err look_at_quota(struct writing *w,
			      const struct mailgroup_target *limits)
{
	struct mailgroup_target target = *limits;
	uint64_t size = w->resource.size;

	if (w->moves && w->source.row.root == w->target.row.root)
		return ERR_NONE;
	if (w->replaced == 0)
		return mailgroup_box_quota(&w->target, &target, size, 1);
	if (size <= w->replaced_size)
		return ERR_NONE;
	target.quota_messages = 0;
	return mailgroup_box_quota(&w->target, &target, size - w->replaced_size,
				   0);
}

/* The kept mailbox cannot take a message while it is open as the source. */
static enum err look_at_replaced(struct writing *w)
{
	if (w->replaced != 0 &&
	    w->source.id == mailgroup_kept_id(w->target.id) &&
	    mailgroup_held_root(w->apply->txn, w->target.id) != 0)
		return ERR_HELD;
	return resource_hold_admit(w->apply, w->target.id, w->replaced);
}

static enum err look_at_target(struct writing *w,
			       const struct resource_target *target)
{
	const struct resource_record *record = &w->resource.record;
	struct resource old = { 0 };
	bool exists;
	enum err err = mailgroup_box_open(&w->target, w->apply,
					  target->mailbox.mailbox,
					  target->mailbox.root);

	if (err)
		return err;
	exists = resource_find(w->apply->txn, w->target.id, record->name, &old);
	w->replaced = old.message;
	w->replaced_size = old.size;
	if (!(exists ? target->may_replace : target->may_add))
		return ERR_DENIED;
	if (!resource_condition_holds(&target->condition,
				      exists ? &old.hash : NULL))
		return refuse(w, RESOURCE_CONDITION_FAILED);
	if (record->kind == RESOURCE_PERSONAL_KIND &&
	    !resource_personal_event(w->apply->txn, w->target.id, record->name,
				     &(struct resource){ 0 }))
		return refuse(w, RESOURCE_MISSING);
	if (!(target->kinds >> record->kind & 1))
		return refuse(w, RESOURCE_WRONG_KIND);
	err = look_at_uid(w, exists ? &old : NULL);
	if (!err)
		err = mailgroup_box_has_room(&w->target, 1);
	if (!err && !moves_within(w))
		err = look_at_replaced(w);
	return err ? err : look_at_quota(w, &target->mailbox);
}

/* ---- writing ---- */

/* A `name` that is not empty is reported as deleted. */
static void expunge(struct mailgroup_box *box, uint32_t message,
		    struct slice name)
{
	struct uidset uids = { 0 };

	uidset_add(&uids, message, message);
	mailgroup_box_expunge_named(box, &uids, name);
	uidset_fini(&uids);
}

static void write_source(struct writing *w)
{
	uint32_t message = w->resource.message;
	struct uidset uids = { 0 };

	if (w->source.row.root != w->target.row.root)
		mailgroup_note_departure(w->apply->txn, w->apply->scratch,
					 w->source.row.root, w->source.id);
	uidset_add(&uids, message, message);
	resource_personal_list(w->apply->txn, w->source.id, message, &uids);
	mailgroup_box_expunge_named(&w->source, &uids, w->source_name);
	uidset_fini(&uids);
	mailgroup_box_close(&w->source);
}

/* A move to another collection of the same user, or an undelete. */
static bool stays_with_owner(const struct writing *w)
{
	return w->moves && !moves_within(w) &&
	       (w->source.row.root == w->target.row.root ||
		mailgroup_is_kept_id(w->source.id));
}

static void write_target(struct writing *w, uint64_t copied_from)
{
	struct mailgroup_fixed fixed = {
		.date_s = w->resource.modified_s,
		.saved_ms = w->apply->command->proposed_at_ms,
		.size = w->resource.size,
		.hash = w->resource.hash,
	};
	struct buf record = { 0 };

	row_want(w->apply->txn,
		 !resource_record_encode(&w->resource.record, &record));
	fixed.structure = buf_slice(&record);
	/* The UID rule leaves no move within a collection that replaces. */
	if (moves_within(w)) {
		expunge(&w->target, w->resource.message, w->source_name);
	} else if (w->replaced != 0) {
		resource_hold(w->apply, w->target.id, w->replaced);
		expunge(&w->target, w->replaced, SLICE_NONE);
	}
	(void)mailgroup_box_add(&w->target, &(struct mailgroup_state){ 0 },
				&fixed);
	if (stays_with_owner(w))
		resource_personal_copy(&w->target, w->source.id,
				       w->resource.message);
	mailgroup_box_close(&w->target);
	mailgroup_note_copied(w->apply->txn, w->apply->scratch, copied_from,
			      w->target.id);
	buf_fini(&record);
	w->result.outcome = w->replaced ? RESOURCE_REPLACED : RESOURCE_CREATED;
}

/* ---- the commands ---- */

static int64_t now_s(const struct mailgroup_apply *a)
{
	return (int64_t)(a->command->proposed_at_ms / 1000);
}

enum err mailgroup_apply_resource_put(struct mailgroup_apply *a,
				      struct mailgroup_resource_put *command)
{
	struct writing *w = writing_new(a);
	enum err err;

	w->resource = (struct resource){ .record = command->record,
					 .hash = command->hash,
					 .size = command->size,
					 .modified_s = now_s(a) };
	err = look_at_target(w, &command->target);
	if (!err)
		write_target(w, command->source);
	answer(w);
	return err;
}

enum err
mailgroup_apply_resource_delete(struct mailgroup_apply *a,
				struct mailgroup_resource_delete *command)
{
	struct writing *w = writing_new(a);
	enum err err = look_at_source(w, command);

	if (!err)
		err = resource_hold_admit(a, w->source.id, w->resource.message);
	if (!err) {
		if (command->keeps)
			resource_keep(a, w->source.id, w->resource.message);
		else
			resource_hold(a, w->source.id, w->resource.message);
		write_source(w);
		w->result.outcome = RESOURCE_DELETED;
	}
	answer(w);
	return err;
}

enum err mailgroup_apply_resource_copy(struct mailgroup_apply *a,
				       struct mailgroup_resource_copy *command)
{
	struct writing *w = writing_new(a);
	uint64_t held = mailgroup_held_root(a->txn, command->source.mailbox);
	enum err err;

	w->moves = command->move;
	err = look_at_source(w, &command->source);
	w->resource.record.name = command->name;
	w->resource.modified_s = now_s(a);
	if (!err)
		err = look_at_target(w, &command->target);
	if (!err && w->moves && held != w->target.row.root)
		err = resource_hold_admit(a, w->source.id, w->resource.message);
	if (!err && w->moves && mailgroup_is_kept_id(w->source.id))
		mailgroup_hold_refund(
			a, held, mailgroup_hold_weight(w->resource.size, 1));
	if (!w->moves || w->source.row.root != w->target.row.root) {
		w->resource.record.schedule_tag = 0;
		w->resource.record.busy = 0;
	}
	if (!err)
		write_target(w, w->moves ? 0 : w->source.id);
	/* For its owner, a move to another user is a deletion. */
	if (!err && w->moves && w->source.row.root != w->target.row.root &&
	    level_has(meta_feature_level(a->txn), FEATURE_KEPT_RESOURCES))
		resource_keep(a, w->source.id, w->resource.message);
	if (!err && w->moves && !moves_within(w))
		write_source(w);
	answer(w);
	return err;
}

/*
 * A mailbox that is being changed: its record, its bits, its names.
 *
 * Opened, looked at, changed message by message, closed: the record is written
 * once. Counters follow every row that comes or goes. Failures are refusals
 * while looking; afterwards rows that do not fit together are damage and stick
 * to the transaction.
 */
#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "cluster/mailgroup/mailgroup_deleted.h"
#include "cluster/mailgroup/mailgroup_events.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "cluster/mailgroup/mailgroup_trash.h"
#include "cluster/mailgroup/mailgroup_usage.h"
#include "cluster/mailgroup/resource/resource_index.h"
#include "cluster/mailgroup/resource/resource_kept.h"
#include "raft/apply/meta.h"

/* RFC 7162 section 7: 63 bit. */
#define MODSEQ_MAX ((uint64_t)INT64_MAX)

void mailgroup_box_open_sealed(struct mailgroup_box *box,
			       struct mailgroup_apply *a, uint64_t mailbox,
			       uint64_t root)
{
	struct mailgroup_sealed sealed;

	memset(box, 0, sizeof(*box));
	box->apply = a;
	box->id = mailbox;
	mailgroup_bits_init(&box->uids, a->txn, mailgroup_bits_uids(mailbox));
	box->sealed = mailgroup_sealed_get(a->txn, mailbox, &sealed);
	if (!mailgroup_mailbox_get(a->txn, mailbox, &box->row)) {
		box->row.root = root;
	} else if (box->row.root == 0 && root != 0 &&
		   level_has(meta_feature_level(a->txn), FEATURE_LATE_ROOT)) {
		box->row.root = root;
		box->rootless = (struct mailgroup_usage){ box->row.size,
							  box->row.exists };
		box->gained = box->rootless;
	}
}

enum err mailgroup_box_open(struct mailgroup_box *box,
			    struct mailgroup_apply *a, uint64_t mailbox,
			    uint64_t root)
{
	if (mailgroup_is_blocked(a->txn, mailbox))
		return ERR_MOVED;
	mailgroup_box_open_sealed(box, a, mailbox, root);
	if (MUTANT("M52"))
		box->sealed = false;
	return box->sealed ? ERR_GONE : ERR_NONE;
}

/* Their names are not recorded, so earlier sync tokens become invalid. */
static void remove_displaced(struct mailgroup_box *box)
{
	(void)mailgroup_box_modseq(box);
	resource_hold_displaced(box);
	mailgroup_box_remove(box, &box->displaced);
	mailgroup_box_forget_vanished(box);
	uidset_fini(&box->displaced);
}

/* Has the command added mail that may have been in another mailbox? */
static bool gained_old_mail(const struct mailgroup_box *box)
{
	uint16_t kind = box->apply->command->kind;

	return box->gained.messages > 0 && kind != MAILGROUP_APPEND &&
	       kind != MAILGROUP_DELIVER_WINDOW && kind != MAILGROUP_FILTER &&
	       kind != MAILGROUP_EXPUNGE_KEEP && kind != MAILGROUP_EXPUNGE_BY;
}

void mailgroup_box_close(struct mailgroup_box *box)
{
	struct mailgroup_apply *a = box->apply;

	if (box->displaced.count > 0)
		remove_displaced(box);
	mailgroup_bits_flush(&box->uids);
	mailgroup_names_store(a, &box->names, box->id);
	if (box->is_trash && box->gained.messages > 0)
		trash_note_copies(box);
	if (!box->sealed) { /* else SEAL has given its usage back */
		mailgroup_usage_add(a, 0, &(struct mailgroup_usage){ 0 },
				    &box->rootless);
		mailgroup_usage_add(a, box->row.root, &box->gained, &box->lost);
	}
	if (box->row.adoption.token != 0 && box->modseq != 0 && !box->adopting)
		box->row.adoption.in_use = true;
	if (gained_old_mail(box))
		mailgroup_note_moved(a->txn, a->scratch, box->id,
				     box->row.uidnext);
	mailgroup_mailbox_put(a->txn, a->scratch, box->id, &box->row);
	mailgroup_touched_for(a, box->id, box->reader);
	if (!box->is_trash &&
	    (box->limits.octets > 0 || box->limits.messages > 0))
		mailgroup_event_usage(box);
}

/* ---- looking ---- */

static bool is_copying(const struct mailgroup_box *box)
{
	return box->row.copying.id.turn != 0;
}

/*
 * Numbers that a COPY in the making has taken are not passed by; and as many
 * are left alone as claims may need at their end, which is never refused.
 */
enum err mailgroup_box_may_change(const struct mailgroup_box *box)
{
	uint64_t next = box->row.highestmodseq + 1 + box->row.claimed;

	if (is_copying(box) && next >= box->row.copying.modseq)
		return ERR_INUSE;
	return next >= MODSEQ_MAX ? ERR_LIMIT : ERR_NONE;
}

enum err mailgroup_box_has_room(const struct mailgroup_box *box, uint64_t count)
{
	uint64_t end = box->row.uidnext + count;

	if (is_copying(box) && end > box->row.copying.first_uid)
		return ERR_INUSE;
	if (end > UINT32_MAX)
		return ERR_LIMIT; /* UIDNEXT is a number of 32 bit, too */
	return mailgroup_box_may_change(box);
}

/* The row decides whose root it is; the command, what the root may have. */
enum err mailgroup_box_quota(struct mailgroup_box *box,
			     const struct mailgroup_target *target,
			     uint64_t octets, uint64_t messages)
{
	struct mailgroup_usage usage;
	enum err err;

	box->is_trash = target->purpose == MAILGROUP_TRASHED;
	box->limits = (struct mailgroup_usage){ target->quota_octets,
						target->quota_messages };
	if ((target->quota_octets == 0 && target->quota_messages == 0) ||
	    target->purpose == MAILGROUP_WARNING)
		return ERR_NONE;
	mailgroup_usage_get(box->apply->txn, box->row.root, &usage);
	usage.octets += octets;
	usage.messages += MUTANT("batch_counts_once") ? 1 : messages;
	err = box->is_trash ? trash_check(box, usage)
			    : mailgroup_usage_check(target, usage);
	return err ? err
		   : deleted_mail_check(box->apply, box->row.root, target);
}

/* ---- messages come ---- */

uint64_t mailgroup_box_modseq(struct mailgroup_box *box)
{
	if (box->modseq != 0)
		return box->modseq;
	box->modseq = box->row.highestmodseq + 1;
	if (MUTANT("M25"))
		box->modseq = box->apply->command->proposed_at_ms;
	box->row.highestmodseq = box->modseq;
	return box->modseq;
}

static void put_message(struct mailgroup_box *box, uint32_t uid,
			const struct mailgroup_state *state,
			const struct mailgroup_fixed *fixed)
{
	static const struct mailgroup_keyword_bits none = { 0 };
	struct mailgroup_apply *a = box->apply;
	struct store_key index =
		mailgroup_modseq_key(box->id, state->modseq, uid);

	mailgroup_ref_add(a, box->id, uid, fixed);
	mailgroup_state_put(a->txn, a->scratch, box->id, uid, state);
	mailgroup_mark(a->txn, MAILGROUP_TABLE_BY_MODSEQ, &index);
	mailgroup_names_count(a, &box->names, box->id, &none, &state->keywords);
	row_want(a->txn, !mailgroup_bits_set(&box->uids, uid));
}

static void raise_modseq(struct mailgroup_box *box, uint64_t modseq)
{
	if (modseq > box->row.highestmodseq)
		box->row.highestmodseq = modseq;
}

void mailgroup_box_add_at(struct mailgroup_box *box, uint32_t uid,
			  const struct mailgroup_state *state,
			  const struct mailgroup_fixed *fixed)
{
	struct resource_record record;
	bool is_resource = resource_record_decode(fixed->structure, &record);

	if (uid >= box->row.uidnext)
		box->row.uidnext = uid + 1;
	raise_modseq(box, state->modseq);
	put_message(box, uid, state, fixed);
	if (is_resource)
		resource_index_merge(box, uid);
	box->row.exists++;
	box->row.size += fixed->size;
	if ((state->flags & MAILGROUP_DELETED) != 0) {
		box->row.deleted++;
		box->row.deleted_size += fixed->size;
	}
	box->gained.messages++;
	box->gained.octets += fixed->size;
}

void mailgroup_box_note_recent(struct mailgroup_box *box, uint32_t uid)
{
	uint16_t kind = box->apply->command->kind;

	if (box->row.recent == 0 && kind != MAILGROUP_RESTORE_ALL &&
	    kind != MAILGROUP_RESTORE_UIDS &&
	    level_has(meta_feature_level(box->apply->txn), FEATURE_RECENT))
		box->row.recent = uid;
}

uint32_t mailgroup_box_add(struct mailgroup_box *box,
			   const struct mailgroup_state *state,
			   const struct mailgroup_fixed *fixed)
{
	struct mailgroup_state now = *state;
	uint32_t uid = box->row.uidnext++;

	if (MUTANT("M23"))
		uid = ++box->apply->fsm->local_uid;
	mailgroup_box_note_recent(box, uid);
	now.modseq = mailgroup_box_modseq(box);
	mailgroup_box_add_at(box, uid, &now, fixed);
	return uid;
}

uint32_t mailgroup_box_stage(struct mailgroup_box *box,
			     const struct mailgroup_state *state,
			     const struct mailgroup_fixed *fixed)
{
	struct mailgroup_copying *copying = &box->row.copying;
	struct mailgroup_state now = *state;
	uint32_t uid = copying->first_uid + copying->staged++;

	now.modseq = copying->modseq;
	put_message(box, uid, &now, fixed);
	copying->size += fixed->size;
	if ((now.flags & MAILGROUP_DELETED) != 0) {
		copying->deleted++;
		copying->deleted_size += fixed->size;
	}
	return uid;
}

/* ---- messages change ---- */

static uint64_t size_of(const struct mailgroup_box *box, uint32_t uid)
{
	struct mailgroup_fixed fixed;
	struct store_txn *txn = box->apply->txn;

	row_want(txn, mailgroup_fixed_get(txn, box->id, uid, &fixed));
	return fixed.size;
}

static void count_deleted(struct mailgroup_box *box, uint32_t uid, bool more)
{
	uint64_t size = size_of(box, uid);

	if (more) {
		box->row.deleted++;
		box->row.deleted_size += size;
	} else {
		box->row.deleted--;
		box->row.deleted_size -= size;
	}
}

static void unindex(struct mailgroup_box *box, uint32_t uid, uint64_t modseq)
{
	struct store_txn *txn = box->apply->txn;
	struct store_key key = mailgroup_modseq_key(box->id, modseq, uid);

	row_want(txn, store_del(txn, MAILGROUP_TABLE_BY_MODSEQ,
				store_key_slice(&key)));
}

void mailgroup_box_change_at(struct mailgroup_box *box, uint32_t uid,
			     const struct mailgroup_state *old,
			     const struct mailgroup_state *now)
{
	struct mailgroup_apply *a = box->apply;
	struct store_key index =
		mailgroup_modseq_key(box->id, now->modseq, uid);

	raise_modseq(box, now->modseq);
	unindex(box, uid, old->modseq);
	mailgroup_mark(a->txn, MAILGROUP_TABLE_BY_MODSEQ, &index);
	if (((old->flags ^ now->flags) & MAILGROUP_DELETED) != 0)
		count_deleted(box, uid, (now->flags & MAILGROUP_DELETED) != 0);
	mailgroup_names_count(a, &box->names, box->id, &old->keywords,
			      &now->keywords);
	mailgroup_state_put(a->txn, a->scratch, box->id, uid, now);
}

void mailgroup_box_change(struct mailgroup_box *box, uint32_t uid,
			  const struct mailgroup_state *old,
			  const struct mailgroup_state *now)
{
	struct mailgroup_state state = *now;

	state.modseq = mailgroup_box_modseq(box);
	mailgroup_box_change_at(box, uid, old, &state);
}

void mailgroup_box_change_private(struct mailgroup_box *box, uint32_t uid,
				  const struct mailgroup_state *old)
{
	struct mailgroup_apply *a = box->apply;
	struct store_key index =
		mailgroup_modseq_key(box->id, old->modseq, uid);
	struct mailgroup_state now = *old;
	struct store_value value;
	uint64_t span;

	now.modseq = mailgroup_box_modseq(box);
	span = now.modseq - old->modseq;
	if (store_get(a->txn, MAILGROUP_TABLE_BY_MODSEQ,
		      store_key_slice(&index), &value))
		span += mailgroup_private_span(a->txn, &value);
	unindex(box, uid, old->modseq);
	index = mailgroup_modseq_key(box->id, now.modseq, uid);
	row_put_number(a->txn, a->scratch, MAILGROUP_TABLE_BY_MODSEQ,
		       store_key_slice(&index), span);
	mailgroup_state_put(a->txn, a->scratch, box->id, uid, &now);
}

/* ---- messages go ---- */

/* All rows of one message; gives its size, and its flags as they were. */
static uint64_t remove_message(struct mailgroup_box *box, uint32_t uid,
			       uint8_t *flags_r)
{
	static const struct mailgroup_keyword_bits none = { 0 };
	struct mailgroup_apply *a = box->apply;
	struct store_key key = mailgroup_message_key(box->id, uid);
	struct mailgroup_state state = { 0 };
	struct resource_record record;
	struct mailgroup_fixed fixed;

	row_want(a->txn, mailgroup_fixed_get(a->txn, box->id, uid, &fixed));
	if (resource_record_decode(fixed.structure, &record))
		resource_index_remove(a, box->id, uid);
	row_want(a->txn, mailgroup_state_get(a->txn, box->id, uid, &state));
	unindex(box, uid, state.modseq);
	store_del(a->txn, MAILGROUP_TABLE_STATE, store_key_slice(&key));
	mailgroup_ref_delete_known(a, box->id, uid, &fixed.hash);
	mailgroup_names_count(a, &box->names, box->id, &state.keywords, &none);
	row_want(a->txn, mailgroup_bits_clear(&box->uids, uid));
	*flags_r = state.flags;
	return fixed.size;
}

static void remove_counted(struct mailgroup_box *box, uint32_t uid)
{
	uint8_t flags;
	uint64_t size = remove_message(box, uid, &flags);

	box->row.exists--;
	box->row.size -= size;
	if ((flags & MAILGROUP_DELETED) != 0) {
		box->row.deleted--;
		box->row.deleted_size -= size;
	}
	box->lost.messages++;
	box->lost.octets += size;
}

/* Drops the oldest rows above the limit; the table is whole above the floor. */
static void trim_vanished(struct mailgroup_box *box)
{
	struct store_txn *txn = box->apply->txn;
	struct store_key from = mailgroup_number_key(box->id);
	struct store_cursor cursor;

	if (box->row.vanished <= MAILGROUP_VANISHED_MAX)
		return;
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_VANISHED);
	while (box->row.vanished > MAILGROUP_VANISHED_MAX &&
	       store_cursor_seek(&cursor, store_key_slice(&from)) &&
	       row_want(txn,
			store_cursor_in(&cursor, store_key_slice(&from)))) {
		struct slice key = slice_from(cursor.key, from.len);
		struct uidset uids;

		if (mailgroup_vanished_of_value(txn, &cursor.value, &uids) &&
		    row_want(txn, store_key_take_u64(&key,
						     &box->row.vanished_floor)))
			box->row.vanished -= (uint32_t)uidset_size(&uids);
		uidset_fini(&uids);
		resource_deletion_remove(txn, &cursor);
		store_cursor_del(&cursor);
	}
	store_cursor_fini(&cursor);
}

void mailgroup_box_forget_vanished(struct mailgroup_box *box)
{
	struct store_key prefix = mailgroup_number_key(box->id);
	struct store_cursor cursor;

	store_cursor_init(&cursor, box->apply->txn, MAILGROUP_TABLE_VANISHED);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	while (store_cursor_seek(&cursor, store_key_slice(&prefix)) &&
	       store_cursor_in(&cursor, store_key_slice(&prefix))) {
		resource_deletion_remove(box->apply->txn, &cursor);
		store_cursor_del(&cursor);
	}
	store_cursor_fini(&cursor);
	box->row.vanished = 0;
	box->row.vanished_floor = box->row.highestmodseq;
}

void mailgroup_box_remove(struct mailgroup_box *box, const struct uidset *uids)
{
	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last; uid++)
			remove_counted(box, (uint32_t)uid);
	mailgroup_box_forget_seen(box, uids, true);
}

void mailgroup_box_expunge_named(struct mailgroup_box *box,
				 const struct uidset *uids, struct slice name)
{
	struct mailgroup_apply *a = box->apply;
	uint64_t modseq = mailgroup_box_modseq(box);

	mailgroup_box_remove(box, uids);
	mailgroup_vanished_named_put(a->txn, a->scratch, box->id, modseq, uids,
				     name);
	if (name.len > 0)
		resource_deletion_add(a, box->id, modseq);
	box->row.vanished += (uint32_t)uidset_size(uids);
	trim_vanished(box);
}

void mailgroup_box_expunge(struct mailgroup_box *box, const struct uidset *uids)
{
	mailgroup_box_expunge_named(box, uids, SLICE_NONE);
}

void mailgroup_box_unstage(struct mailgroup_box *box)
{
	struct mailgroup_copying *copying = &box->row.copying;
	uint8_t flags;
	uint64_t size;

	copying->staged--;
	size = remove_message(box, copying->first_uid + copying->staged,
			      &flags);
	copying->size -= size;
	if ((flags & MAILGROUP_DELETED) != 0) {
		copying->deleted--;
		copying->deleted_size -= size;
	}
}

/* ---- what users have seen ---- */

struct mailgroup_users mailgroup_box_users(const struct mailgroup_box *box)
{
	struct mailgroup_apply *a = box->apply;
	struct store_key prefix = mailgroup_number_key(box->id);
	struct mailgroup_users users = { NULL, 0 };
	struct store_cursor cursor;
	struct buf ids = { 0 };
	bool on;

	store_cursor_init(&cursor, a->txn, MAILGROUP_TABLE_SEEN_COUNT);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	on = store_cursor_seek(&cursor, store_key_slice(&prefix));
	while (on && store_cursor_in(&cursor, store_key_slice(&prefix))) {
		struct slice key = slice_from(cursor.key, prefix.len);
		uint64_t id = 0;

		row_want(a->txn, store_key_take_u64(&key, &id));
		buf_add(&ids, &id, sizeof(id));
		on = store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
	users.count = ids.len / sizeof(*users.ids);
	users.ids = arena_zalloc(a->arena, users.count, sizeof(*users.ids));
	if (ids.len > 0)
		memcpy(users.ids, ids.data, ids.len);
	buf_fini(&ids);
	return users;
}

/* How many of `uids` were set and are now cleared. */
static uint32_t clear_seen(struct mailgroup_bits *bits,
			   const struct uidset *uids)
{
	uint32_t count = 0;

	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last; uid++)
			count += mailgroup_bits_clear(bits, (uint32_t)uid) ? 1
									   : 0;
	mailgroup_bits_flush(bits);
	return count;
}

void mailgroup_box_forget_seen(struct mailgroup_box *box,
			       const struct uidset *uids, bool counted)
{
	struct mailgroup_users users = mailgroup_box_users(box);
	struct mailgroup_bits bits;

	for (size_t i = 0; i < users.count; i++) {
		uint32_t count;

		mailgroup_bits_init(&bits, box->apply->txn,
				    mailgroup_bits_seen(box->id, users.ids[i]));
		count = clear_seen(&bits, uids);
		if (counted && count > 0)
			mailgroup_seen_add(box->apply, box->id, users.ids[i],
					   -(int64_t)count);
	}
}

void mailgroup_seen_add(struct mailgroup_apply *a, uint64_t mailbox,
			uint64_t user, int64_t more)
{
	mailgroup_seen_add_private(a, mailbox, user, more, 0);
}

void mailgroup_seen_add_private(struct mailgroup_apply *a, uint64_t mailbox,
				uint64_t user, int64_t more, uint64_t modseq)
{
	struct mailgroup_seen_row row =
		mailgroup_seen_row_get(a->txn, mailbox, user);
	int64_t count = row.count + more;

	if (!row_want(a->txn, count >= 0 && count <= UINT32_MAX))
		return;
	row.count = (uint32_t)count;
	if (modseq != 0) {
		row.changed_before = row.changed;
		row.changed = modseq;
	}
	mailgroup_seen_row_put(a->txn, a->scratch, mailbox, user, row);
}

/* ---- quota ---- */

void mailgroup_usage_add(struct mailgroup_apply *a, uint64_t root,
			 const struct mailgroup_usage *gained,
			 const struct mailgroup_usage *lost)
{
	struct mailgroup_usage usage;

	if (gained->messages == 0 && lost->messages == 0)
		return;
	mailgroup_usage_get(a->txn, root, &usage);
	usage.octets += gained->octets;
	usage.messages += gained->messages;
	if (!row_want(a->txn, usage.octets >= lost->octets &&
				      usage.messages >= lost->messages))
		return;
	usage.octets -= lost->octets;
	if (MUTANT("usage_leaks"))
		usage.octets += lost->messages;
	usage.messages -= lost->messages;
	mailgroup_usage_put(a->txn, a->scratch, root, &usage);
}

/*
 * The differences between an index and its mailboxes (emails_plan.h).
 *
 * All new and changed copies come before any that is gone. An email that IMAP
 * has moved therefore never lacks a copy, and keeps its thread.
 */
#include "cluster/mailgroup/emails/emails_plan.h"

#include "base/fault.h"
#include "cluster/mailgroup/emails/emails_keywords.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/row.h"

#define NOTES_MAX 256  /* of one command; each writes about ten rows */
#define READS_MAX 8192 /* messages that one plan compares */

/* A folder that needs work. */
struct pending {
	struct emails_folder folder;
	uint32_t added;
};

struct planner {
	struct emails_plan *plan;
	struct buf pending;
	unsigned notes;
	unsigned reads;
	struct buf keywords;
	struct buf links;
};

struct emails_progress emails_settled_at(struct store_txn *txn,
					 uint64_t mailbox)
{
	struct mailgroup_mailbox row;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	return (struct emails_progress){ row.highestmodseq, UINT32_MAX,
					 row.adoption.index,
					 row.highestmodseq };
}

bool emails_is_settled(struct store_txn *txn,
		       const struct emails_folder *folder)
{
	struct mailgroup_mailbox row;

	(void)mailgroup_mailbox_get(txn, folder->mailbox, &row);
	return folder->progress.settled == row.highestmodseq &&
	       folder->progress.adoption == row.adoption.index &&
	       folder->copies == row.exists;
}

static bool is_full(const struct planner *p)
{
	return p->notes >= TUNED(email_notes, NOTES_MAX) ||
	       p->reads >= READS_MAX ||
	       p->plan->notes.len >= EMAILS_NOTES_FULL || p->plan->is_cut_short;
}

static void add_note(struct planner *p, const struct emails_note *note)
{
	emails_note_add(note, &p->plan->notes);
	p->notes++;
}

static void add_progress(struct planner *p, const struct emails_folder *folder)
{
	add_note(p, &(struct emails_note){ .kind = EMAILS_NOTE_PROGRESS,
					   .copy.mailbox = folder->mailbox,
					   .progress = folder->progress });
}

/* ---- copies that are new or have changed ---- */

static void compare(struct planner *p, struct pending *pending, uint32_t uid,
		    const struct mailgroup_keywords *names)
{
	struct emails_plan *plan = p->plan;
	struct emails_note note = { .kind = EMAILS_NOTE_COPY };
	uint64_t mailbox = pending->folder.mailbox;
	struct mailgroup_row row;
	struct emails_email email;
	struct emails_copy old;
	bool is_known =
		emails_copy_get(plan->txn, plan->key, mailbox, uid, &old);

	if (!row_want(plan->txn,
		      mailgroup_row_find(plan->txn, mailbox, plan->key.reader,
					 uid, MAILGROUP_STATE | MAILGROUP_FIXED,
					 &row)))
		return;
	buf_clear(&p->keywords);
	emails_keywords_of_row(&row, names, &p->keywords);
	note.copy = (struct emails_copy){ mailbox, uid, emails_id_of(&row.hash),
					  (row.flags & MAILGROUP_DELETED) != 0,
					  buf_slice(&p->keywords) };
	if (is_known && slice_eq(old.id, note.copy.id) &&
	    old.deleted == note.copy.deleted &&
	    emails_keywords_eq(old.keywords, note.copy.keywords))
		return;
	buf_clear(&p->links);
	plan->mailbox = mailbox;
	if (!emails_email_get(plan->txn, plan->key, note.copy.id, &email))
		plan->add_links(plan, &row, &p->links);
	note.body = (struct emails_body){ row.hash, row.size, row.date_s,
					  buf_slice(&p->links) };
	pending->added += !is_known;
	add_note(p, &note);
}

/* False: the command is full. */
static bool add_changed(struct planner *p, struct pending *pending)
{
	struct store_txn *txn = p->plan->txn;
	struct emails_progress *at = &pending->folder.progress;
	uint64_t mailbox = pending->folder.mailbox;
	struct emails_progress end = emails_settled_at(txn, mailbox);
	struct store_key prefix = mailgroup_number_key(mailbox), from;
	struct mailgroup_keywords names;
	struct store_cursor cursor;

	/* An import may add messages with old MODSEQs. */
	if (at->adoption != end.adoption || at->settled == end.settled)
		*at = (struct emails_progress){ .adoption = end.adoption };
	from = mailgroup_modseq_key(mailbox, at->modseq, at->uid);
	store_key_u8(&from, 0);
	mailgroup_keywords_get(txn, mailbox, &names);
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_BY_MODSEQ);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	for (store_cursor_seek(&cursor, store_key_slice(&from));
	     store_cursor_in(&cursor, store_key_slice(&prefix)) && !is_full(p);
	     store_cursor_next(&cursor), p->reads++) {
		uint64_t modseq;
		uint32_t uid;

		if (!mailgroup_take_message_key(
			    txn, slice_from(cursor.key, prefix.len), &modseq,
			    &uid) ||
		    modseq > end.modseq) /* a COPY that is not revealed yet */
			break;
		compare(p, pending, uid, &names);
		at->modseq = modseq;
		at->uid = uid;
	}
	store_cursor_fini(&cursor);
	if (!is_full(p))
		return true;
	add_progress(p, &pending->folder);
	return false;
}

/* ---- copies that are gone ---- */

/* Notes up to `*wanted` copies in `range` that are not in `existing`. */
static void add_gone_in(struct planner *p, uint64_t mailbox,
			struct uid_range range, const struct uidset *existing,
			uint32_t *wanted)
{
	struct emails_note note = { .kind = EMAILS_NOTE_GONE,
				    .copy.mailbox = mailbox };
	struct store_key after = { .len = 0 };
	struct emails_walk walk;

	store_key_u32(&after, range.first - 1);
	emails_walk_begin(
		&walk, p->plan->txn,
		emails_number_key(p->plan->key, EMAILS_ROW_COPY, mailbox),
		store_key_slice(&after));
	while (*wanted > 0 && !is_full(p) && emails_walk_next(&walk) &&
	       store_key_take_u32(&walk.rest, &note.copy.uid) &&
	       note.copy.uid <= range.last) {
		if (uidset_has(existing, note.copy.uid))
			continue;
		add_note(p, &note);
		--*wanted;
	}
	emails_walk_end(&walk);
}

/* Returns how many of `wanted` the record of expunges has not explained. */
static uint32_t add_vanished(struct planner *p,
			     const struct emails_folder *folder,
			     uint32_t wanted, struct uidset *vanished)
{
	const struct uidset none = { 0 };

	if (!mailgroup_vanished(p->plan->txn, folder->mailbox,
				folder->progress.settled, vanished))
		uidset_clear(vanished);
	for (size_t i = 0; i < vanished->count && wanted > 0 && !is_full(p);
	     i++)
		add_gone_in(p, folder->mailbox, vanished->ranges[i], &none,
			    &wanted);
	return wanted;
}

/* False: the command is full. */
static bool add_gone(struct planner *p, struct pending *pending)
{
	struct store_txn *txn = p->plan->txn;
	struct emails_folder *folder = &pending->folder;
	uint32_t wanted = folder->copies + pending->added;
	struct uidset skipped = { 0 }, existing = { 0 };
	struct mailgroup_mailbox row;

	if (folder->traits & EMAILS_READ) {
		(void)mailgroup_mailbox_get(txn, folder->mailbox, &row);
		wanted = wanted > row.exists ? wanted - row.exists : 0;
		if (wanted > 0)
			wanted = add_vanished(p, folder, wanted, &skipped);
		if (wanted > 0)
			mailgroup_uids(txn, folder->mailbox, &existing);
		uidset_add_set(&skipped, &existing);
	}
	add_gone_in(p, folder->mailbox, (struct uid_range){ 1, UINT32_MAX },
		    &skipped, &wanted);
	uidset_fini(&skipped);
	uidset_fini(&existing);
	if (wanted > 0 && is_full(p))
		return false;
	if (folder->traits & EMAILS_READ) {
		folder->progress = emails_settled_at(txn, folder->mailbox);
		add_progress(p, folder);
	}
	return true;
}

/* ---- the plan ---- */

/* A sealed mailbox is left alone: the directory no longer has it. */
static bool needs_work(struct store_txn *txn,
		       const struct emails_folder *folder)
{
	struct mailgroup_sealed sealed;

	if (!(folder->traits & EMAILS_READ))
		return folder->copies > 0;
	return !emails_is_settled(txn, folder) &&
	       !mailgroup_sealed_get(txn, folder->mailbox, &sealed);
}

static enum err find_pending(struct planner *p)
{
	struct emails_plan *plan = p->plan;
	struct pending pending = { .added = 0 };
	struct emails_walk walk;
	enum err err = ERR_NONE;

	emails_folder_walk(&walk, plan->txn, plan->key);
	while (!err && emails_folder_next(&walk, &pending.folder)) {
		bool is_listed = pending.folder.traits & EMAILS_LISTED;

		if (is_listed && plan->anchor == 0)
			plan->anchor = pending.folder.mailbox;
		if (!needs_work(plan->txn, &pending.folder))
			continue;
		if (is_listed &&
		    mailgroup_is_absent(plan->txn, pending.folder.mailbox))
			err = ERR_MOVED;
		buf_add(&p->pending, &pending, sizeof(pending));
	}
	emails_walk_end(&walk);
	return err;
}

/* A folder whose changes are all noted is not read again by the next plan. */
static bool add_all_changed(struct planner *p, struct pending *pending,
			    size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct emails_progress before = pending[i].folder.progress;
		const struct emails_progress *now = &pending[i].folder.progress;

		if (!(pending[i].folder.traits & EMAILS_READ))
			continue;
		if (is_full(p) || !add_changed(p, &pending[i]))
			return false;
		if (now->modseq != before.modseq || now->uid != before.uid)
			add_progress(p, &pending[i].folder);
	}
	return true;
}

enum err emails_plan_make(struct emails_plan *plan)
{
	struct planner p = { .plan = plan };
	enum err err = find_pending(&p);
	struct pending *pending = (struct pending *)(void *)p.pending.data;
	size_t count = p.pending.len / sizeof(*pending);

	plan->complete = !err && add_all_changed(&p, pending, count);
	for (size_t i = 0; i < count && plan->complete; i++)
		plan->complete = !is_full(&p) && add_gone(&p, &pending[i]);
	buf_fini(&p.pending);
	buf_fini(&p.keywords);
	buf_fini(&p.links);
	return err;
}

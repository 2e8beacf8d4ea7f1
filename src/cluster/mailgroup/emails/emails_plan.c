/*
 * The differences between an index and its mailboxes (emails_plan.h).
 *
 * All new and changed copies come before any that is gone. An email that IMAP
 * has moved therefore never lacks a copy, and keeps its thread.
 */
#include "cluster/mailgroup/emails/emails_plan.h"

#include <stdlib.h>

#include "base/fault.h"
#include "cluster/mailgroup/emails/emails_keywords.h"
#include "cluster/mailgroup/emails/emails_thin.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/row.h"

#define NOTES_MAX 256  /* of one command; each writes about ten rows */
#define READS_MAX 8192 /* messages that one plan compares */

/* Messages of a mailbox in which the newest are sought: 0.4 s of a worker. */
#define AHEAD_SCAN_MAX 1000000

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
	if (emails_is_common(plan->key)) {
		note.kind = EMAILS_NOTE_COMMON_COPY;
		note.copy.modseq = row.modseq;
		row.flags &= (uint8_t)~MAILGROUP_SEEN;
	}
	buf_clear(&p->keywords);
	emails_keywords_of_row(&row, names, &p->keywords);
	note.copy.mailbox = mailbox;
	note.copy.uid = uid;
	note.copy.id = emails_id_of(&row.hash);
	note.copy.deleted = (row.flags & MAILGROUP_DELETED) != 0;
	note.copy.keywords = buf_slice(&p->keywords);
	if (is_known && slice_eq(old.id, note.copy.id) &&
	    old.deleted == note.copy.deleted &&
	    old.modseq == note.copy.modseq &&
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

/* ---- the newest messages of one mailbox ---- */

struct dated {
	int64_t date_s;
	uint8_t id[EMAIL_ID_SIZE];
	uint32_t uid;
};

/* As the rows DATE, backwards. */
static int newest_first(const void *left, const void *right)
{
	const struct dated *a = left, *b = right;

	if (a->date_s != b->date_s)
		return a->date_s > b->date_s ? -1 : 1;
	return memcmp(b->id, a->id, EMAIL_ID_SIZE);
}

static void keep_newest(struct buf *chosen)
{
	size_t count = chosen->len / sizeof(struct dated);

	if (count > 0)
		qsort(chosen->data, count, sizeof(struct dated), newest_first);
	if (count > EMAILS_NEWEST_MAX)
		chosen->len = EMAILS_NEWEST_MAX * sizeof(struct dated);
}

static void choose_newest(struct emails_plan *plan)
{
	struct mailgroup_walk walk;
	struct mailgroup_row row;

	mailgroup_walk_begin(&walk, plan->txn, plan->newest_of, 0, 1,
			     UINT32_MAX, MAILGROUP_FIXED);
	while (mailgroup_walk_next(&walk, &row)) {
		struct dated one = { .date_s = row.date_s, .uid = row.uid };

		memcpy(one.id, row.hash.octets, EMAIL_ID_SIZE);
		buf_add(&plan->chosen, &one, sizeof(one));
		if (plan->chosen.len == sizeof(one) * 8 * EMAILS_NEWEST_MAX)
			keep_newest(&plan->chosen);
	}
	mailgroup_walk_end(&walk);
	keep_newest(&plan->chosen);
}

static void add_newest(struct planner *p)
{
	struct emails_plan *plan = p->plan;
	struct pending pending = { .folder.mailbox = plan->newest_of };
	struct mailgroup_keywords names;
	const struct dated *chosen;
	size_t count, left;

	if (plan->chosen.len == 0)
		choose_newest(plan);
	chosen = (const void *)plan->chosen.data;
	mailgroup_keywords_get(plan->txn, plan->newest_of, &names);
	buf_clear(&plan->newest);
	count = left = plan->chosen.len / sizeof(*chosen);
	/* The oldest first, so that replies find their parents. */
	while (left > 0 && !is_full(p))
		compare(p, &pending, chosen[--left].uid, &names);
	for (size_t i = 0; left == 0 && i < count; i++)
		buf_add(&plan->newest, chosen[i].id, EMAIL_ID_SIZE);
	plan->anchor = plan->newest_of;
}

bool emails_may_go_ahead(struct store_txn *txn, struct emails_key key,
			 uint64_t mailbox)
{
	struct mailgroup_mailbox row;
	struct emails_folder folder;
	struct emails_walk walk;
	bool may = emails_folder_get(txn, key, mailbox, &folder) &&
		   (folder.traits & EMAILS_READ) &&
		   mailgroup_is_consistent(txn, mailbox);

	emails_folder_walk(&walk, txn, key);
	while (may && emails_folder_next(&walk, &folder))
		may = (folder.traits & EMAILS_READ) || folder.copies == 0;
	emails_walk_end(&walk);
	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	return may && row.exists <= AHEAD_SCAN_MAX;
}

/* ---- links that an earlier release did not make ---- */

/* An email whose header cannot be read keeps its links. */
static void relink(struct planner *p, struct slice id)
{
	struct emails_plan *plan = p->plan;
	struct emails_note note = { .kind = EMAILS_NOTE_LINKS };
	struct emails_email email;
	struct mailgroup_row row;
	struct emails_walk walk;
	bool found;

	emails_copy_walk(&walk, plan->txn, plan->key, id);
	found = emails_copy_next(&walk, plan->key, &note.copy) &&
		mailgroup_row_find(plan->txn, note.copy.mailbox, 0,
				   note.copy.uid, MAILGROUP_FIXED, &row) &&
		emails_email_get(plan->txn, plan->key, id, &email) &&
		sha256_eq(&row.hash, &email.hash);
	emails_walk_end(&walk);
	if (!found)
		return;
	buf_clear(&p->links);
	plan->mailbox = note.copy.mailbox;
	plan->add_links(plan, &row, &p->links);
	note.body = (struct emails_body){ .hash = email.hash,
					  .links = buf_slice(&p->links) };
	/* A reply may have to follow its parent, also with the same links. */
	if (p->links.len > sizeof(uint64_t) ||
	    (p->links.len > 0 && !slice_eq(note.body.links, email.links)))
		add_note(p, &note);
}

/* By date, so that a parent has its links before its replies. */
static void add_mended(struct planner *p, struct slice after)
{
	struct emails_plan *plan = p->plan;
	struct emails_note note = { .kind = EMAILS_NOTE_MENDED,
				    .copy.mailbox = plan->anchor };
	struct buf last = { 0 };
	struct emails_walk walk;
	struct slice id;
	int64_t date_s;

	if (plan->anchor == 0)
		return;
	emails_walk_begin(
		&walk, plan->txn,
		emails_number_key(plan->key, EMAILS_ROW_DATE, EMAILS_ALL),
		after);
	for (unsigned n = 0;
	     n < NOTES_MAX && !is_full(p) && emails_walk_next(&walk) &&
	     row_want(plan->txn, emails_take_dated(walk.rest, &date_s, &id));
	     n++) {
		buf_set(&last, walk.rest);
		relink(p, id);
	}
	emails_walk_end(&walk);
	note.after = buf_slice(&last);
	add_note(p, &note);
	plan->complete = last.len == 0;
	buf_fini(&last);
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

static enum err add_differences(struct planner *p)
{
	struct emails_plan *plan = p->plan;
	enum err err = find_pending(p);
	struct pending *pending = (struct pending *)(void *)p->pending.data;
	size_t count = p->pending.len / sizeof(*pending);
	struct slice after;

	plan->complete = !err && add_all_changed(p, pending, count);
	for (size_t i = 0; i < count && plan->complete; i++)
		plan->complete = !is_full(p) && add_gone(p, &pending[i]);
	if (!plan->mends || emails_mended_up_to(plan->txn, plan->key, &after))
		return err;
	if (plan->complete && count == 0)
		add_mended(p, after);
	else
		plan->complete = false;
	return err;
}

enum err emails_plan_make(struct emails_plan *plan)
{
	struct planner p = { .plan = plan };
	enum err err = ERR_NONE;

	if (plan->newest_of != 0)
		add_newest(&p);
	else
		err = add_differences(&p);
	buf_fini(&p.pending);
	buf_fini(&p.keywords);
	buf_fini(&p.links);
	return err;
}

/*
 * EDIT_EMAILS and ADD_EMAILS: the condition, and the checks of each edit. They
 * cover every refusal of the commands by which the edit is then made.
 */
#include "cluster/mailgroup/emails/emails_edit.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "cluster/mailgroup/emails/emails_keywords.h"
#include "cluster/mailgroup/emails/emails_plan.h"
#include "cluster/mailgroup/mailgroup_deleted.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_usage.h"

/* ---- what an edit means ---- */

static bool has_id(const struct emails_ids *list, uint64_t id)
{
	return list->count > 0 &&
	       bsearch(&id, list->ids, list->count, sizeof(id), compare_u64);
}

bool editing_leaves(const struct editing *e, uint64_t mailbox)
{
	const struct emails_edit *edit = e->edit;

	return edit->kind == EMAILS_DESTROY ||
	       (!has_id(&edit->add, mailbox) &&
		(edit->replaces_mailboxes || has_id(&edit->remove, mailbox)));
}

const struct emails_copy *editing_source(const struct editing *e)
{
	for (size_t i = e->count; i > 0; i--)
		if (editing_leaves(e, e->copies[i - 1].mailbox))
			return &e->copies[i - 1];
	return e->count > 0 ? &e->copies[0] : NULL;
}

uint8_t editing_traits(const struct editing *e, uint64_t mailbox)
{
	struct emails_folder folder;

	(void)emails_folder_get(e->w->a->txn, e->command->key, mailbox,
				&folder);
	return folder.traits;
}

/* Moves the text into the arena. */
static struct slice keep(struct editing *e, struct buf *text)
{
	struct slice kept = arena_slice(&e->arena, buf_slice(text));

	buf_fini(text);
	return kept;
}

struct slice editing_except(struct editing *e, struct slice list,
			    struct slice without)
{
	struct buf out = { 0 };

	emails_keywords_add_except(list, without, &out);
	return keep(e, &out);
}

struct slice editing_allowed(struct editing *e, struct slice list,
			     uint8_t traits)
{
	if (!(traits & EMAILS_SET_SEEN))
		list = editing_except(e, list, EMAILS_SEEN);
	if (traits & EMAILS_SET_KEYWORDS)
		return list;
	return emails_keywords_have(list, EMAILS_SEEN) ? SLICE_LIT("$seen ")
						       : SLICE_NONE;
}

static struct slice changed(struct editing *e, struct slice keywords)
{
	struct buf out = { 0 };

	emails_keywords_add_except(keywords, e->clear, &out);
	emails_keywords_add_except(editing_except(e, e->set, e->clear),
				   keywords, &out);
	return keep(e, &out);
}

struct slice editing_result(struct editing *e, const struct emails_copy *copy)
{
	return changed(e, copy->keywords);
}

bool editing_read(struct editing *e, uint64_t mailbox, uint32_t uid,
		  struct emails_copy *copy_r)
{
	struct store_txn *txn = e->w->a->txn;
	struct mailgroup_keywords names;
	struct mailgroup_row row;
	struct buf out = { 0 };

	if (!mailgroup_row_find(txn, mailbox, e->command->key.reader, uid,
				MAILGROUP_STATE, &row))
		return false;
	mailgroup_keywords_get(txn, mailbox, &names);
	emails_keywords_of_row(&row, &names, &out);
	*copy_r = (struct emails_copy){
		.mailbox = mailbox,
		.uid = uid,
		.deleted = (row.flags & MAILGROUP_DELETED) != 0,
		.keywords = keep(e, &out),
		.modseq = row.modseq,
	};
	return true;
}

struct slice editing_keywords(struct editing *e,
			      const struct emails_email *email)
{
	struct emails_viewer viewer = { .txn = e->w->a->txn,
					.key = e->w->key,
					.user = e->command->key.reader };
	struct buf out = { 0 };

	/* check_fresh refuses an email that has an expunged copy. */
	(void)emails_keywords_for(&viewer, email, &out);
	return keep(e, &out);
}

static size_t count_words(struct slice list)
{
	size_t count = 0;

	for (size_t i = 0; i < list.len; i++)
		count += list.data[i] == ' ';
	return count;
}

/*
 * Comparing keywords takes quadratic time, so many make a copy cost more. It
 * reads no copy, as an edit that is refused for its cost is not charged.
 */
static size_t cost_of(const struct editing *e, const struct emails_email *email)
{
	const size_t least = EMAILS_EDIT_COPIES_MAX / EMAILS_BOUNDED_COPIES_MAX;
	struct buf stored = { 0 };
	size_t words, each;

	emails_keywords_of_email(email, &stored);
	words = count_words(buf_slice(&stored)) + count_words(e->edit->set) +
		count_words(e->edit->clear);
	buf_fini(&stored);
	each = 1 + words / EMAILS_EDIT_KEYWORDS_PER_COPY;
	if (e->command->bounded && each < least)
		each = least;
	return (email->copies + e->edit->add.count) * each;
}

static struct slice with_seen(struct editing *e, struct slice keywords)
{
	return slice_str(
		arena_printf(&e->arena, "$seen %.*s", SLICE_FMT(keywords)));
}

static void load_copies(struct editing *e, const struct emails_email *email)
{
	struct emails_walk walk;
	struct emails_copy copy;

	e->copies = arena_zalloc(&e->arena, email->live + 1, sizeof(copy));
	emails_copy_walk(&walk, e->w->a->txn, e->w->key,
			 emails_id_of(&e->body.hash));
	while (e->count < email->live &&
	       emails_copy_next(&walk, e->w->key, &copy)) {
		copy.keywords = arena_slice(&e->arena, copy.keywords);
		if (emails_is_common(e->w->key) &&
		    emails_copy_seen(e->w->a->txn, e->command->key.reader,
				     copy.mailbox, copy.uid) == EMAILS_IS_SEEN)
			copy.keywords = with_seen(e, copy.keywords);
		if (!copy.deleted)
			e->copies[e->count++] = copy;
	}
	emails_walk_end(&walk);
}

static void find_entered(struct editing *e)
{
	const struct emails_ids *add = &e->edit->add;
	size_t at = 0;

	e->entered = arena_zalloc(&e->arena, add->count + 1, sizeof(uint64_t));
	for (size_t i = 0; i < add->count; i++) {
		while (at < e->count && e->copies[at].mailbox < add->ids[i])
			at++;
		if (at == e->count || e->copies[at].mailbox != add->ids[i])
			e->entered[e->entered_count++] = add->ids[i];
	}
}

/* TOO_BIG: it costs more than `*room`, which is lowered otherwise. */
static enum err load(struct editing *e, size_t *room)
{
	const struct emails_edit *edit = e->edit;
	const struct mailgroup_message *message = &edit->message;
	bool creates = edit->kind == EMAILS_CREATE;
	struct emails_email email;
	struct slice before;
	size_t cost;

	(void)emails_email_get(
		e->w->a->txn, e->w->key,
		creates ? emails_id_of(&message->hash) : edit->id, &email);
	if (creates == (email.live > 0))
		return creates ? ERR_EXISTS : ERR_NOTFOUND;
	e->body = creates ? (struct emails_body){ message->hash, message->size,
						  message->date_s, edit->links }
			  : (struct emails_body){ email.hash, email.size,
						  email.date_s, SLICE_NONE };
	cost = cost_of(e, &email);
	if (cost > *room)
		return ERR_TOO_BIG;
	*room -= cost;
	before = editing_keywords(e, &email);
	e->set = edit->set;
	e->clear = edit->clear;
	if (edit->replaces_keywords) {
		e->set = editing_except(e, edit->set, before);
		e->clear = editing_except(e, before, edit->set);
	}
	e->keywords = changed(e, before);
	load_copies(e, &email);
	find_entered(e);
	return ERR_NONE;
}

/* ---- the checks of one edit ---- */

/*
 * Appends what COPY takes along besides `keywords`: those that the edit then
 * removes, and those that JMAP does not show.
 */
static void add_copied(struct editing *e, const struct emails_copy *copy,
		       struct slice keywords,
		       struct mailgroup_keyword_list *list)
{
	struct slice *all = arena_zalloc(
		&e->arena, list->count + MAILGROUP_KEYWORDS_MAX, sizeof(*all));
	struct store_txn *txn = e->w->a->txn;
	struct mailgroup_keywords names;
	struct mailgroup_row row;

	if (!mailgroup_row_find(txn, copy->mailbox, e->command->key.reader,
				copy->uid, MAILGROUP_STATE, &row))
		return;
	memcpy(all, list->names, list->count * sizeof(*all));
	list->names = all;
	mailgroup_keywords_get(txn, copy->mailbox, &names);
	for (unsigned n = 0; keyword_set_next(&row.keywords, &n); n++) {
		struct slice name = mailgroup_keyword_name(&names, n);

		if (!emails_keyword_is_shown(name) ||
		    !emails_keywords_have(keywords, name))
			all[list->count++] = name;
	}
}

/* Can the mailbox take `count` new copies and these keywords? */
static enum err check_mailbox(struct editing *e, uint64_t mailbox,
			      uint64_t count, struct slice keywords)
{
	struct mailgroup_apply a = *e->w->a;
	struct mailgroup_keyword_list list;
	struct mailgroup_keyword_bits bits;
	struct mailgroup_box box;
	enum err err;

	a.arena = &e->arena;
	(void)emails_keywords_split(keywords, a.arena, &list);
	if (count > 0 && e->count > 0 && !editing_has_more_keywords(e) &&
	    (editing_traits(e, mailbox) & EMAILS_SET_KEYWORDS))
		add_copied(e, editing_source(e), keywords, &list);
	err = mailgroup_box_open(&box, &a, mailbox, e->w->key.root);
	if (!err && mailgroup_box_has_room(&box, count))
		err = ERR_INUSE;
	if (!err && list.count > MAILGROUP_KEYWORDS_MAX)
		err = ERR_LIMIT;
	if (err)
		return err;
	return count > 0 && e->count > 0
		       ? mailgroup_names_carry(&a, &box.names, mailbox, &list,
					       &bits)
		       : mailgroup_names_intern(&a, &box.names, mailbox, &list,
						&bits);
}

static enum err check_copy(struct editing *e, const struct emails_copy *copy)
{
	uint8_t traits = editing_traits(e, copy->mailbox);
	struct slice after = editing_result(e, copy);
	struct slice gained = editing_except(e, after, copy->keywords);
	struct slice lost = editing_except(e, copy->keywords, after);
	struct mailgroup_state state;

	if (editing_leaves(e, copy->mailbox)) {
		if (!(traits & EMAILS_REMOVE))
			return ERR_DENIED;
		after = SLICE_NONE;
	} else if (gained.len == 0 && lost.len == 0) {
		return ERR_NONE;
	} else if (editing_allowed(e, gained, traits).len != gained.len ||
		   editing_allowed(e, lost, traits).len != lost.len) {
		return ERR_DENIED;
	}
	if (mailgroup_state_get(e->w->a->txn, copy->mailbox, copy->uid,
				&state) &&
	    state.claim != 0)
		return ERR_INUSE;
	return check_mailbox(e, copy->mailbox, 0, after);
}

static enum err check_entered(struct editing *e, uint64_t mailbox)
{
	uint8_t traits = editing_traits(e, mailbox);
	enum err err;

	if (!traits)
		return ERR_NONEXISTENT_PARENT;
	/* An email that its maker could not read would have no id. */
	if (!(traits & EMAILS_ADD) || !(traits & EMAILS_READ))
		return ERR_DENIED;
	err = check_mailbox(e, mailbox, 1,
			    editing_allowed(e, e->keywords, traits));
	return err == ERR_GONE ? ERR_NONEXISTENT_PARENT : err;
}

static enum err check_quota(struct editing *e, size_t left)
{
	const struct mailgroup_target limits = {
		.quota_octets = e->command->quota_octets,
		.quota_messages = e->command->quota_messages,
	};
	struct mailgroup_usage usage;

	if (e->entered_count <= left)
		return ERR_NONE;
	if (deleted_mail_check(e->w->a, e->w->key.root, &limits))
		return ERR_OVERQUOTA;
	mailgroup_usage_get(e->w->a->txn, e->w->key.root, &usage);
	usage.messages += e->entered_count - left;
	usage.octets += (e->entered_count - left) * e->body.size;
	return mailgroup_usage_check(&limits, usage);
}

static enum err check_edit(struct editing *e)
{
	enum err err = ERR_NONE;
	size_t left = 0;

	for (size_t i = 0; i < e->count; i++)
		left += editing_leaves(e, e->copies[i].mailbox);
	if (e->edit->kind != EMAILS_DESTROY && left == e->count &&
	    e->entered_count == 0)
		return ERR_INVALID;
	for (size_t i = 0; i < e->entered_count && !err; i++)
		err = check_entered(e, e->entered[i]);
	for (size_t i = 0; i < e->count && !err; i++)
		err = check_copy(e, &e->copies[i]);
	return err ? err : check_quota(e, left);
}

/* ---- the checks of the whole command ---- */

/* Are the copies as the index has them, and are the mailboxes still here? */
static enum err check_fresh(struct editing *e)
{
	struct store_txn *txn = e->w->a->txn;
	struct mailgroup_sealed sealed;
	struct emails_copy real;

	for (size_t i = 0; i < e->entered_count; i++)
		if (editing_traits(e, e->entered[i]) &&
		    mailgroup_is_blocked(txn, e->entered[i]))
			return ERR_MOVED;
	for (size_t i = 0; i < e->count; i++) {
		const struct emails_copy *copy = &e->copies[i];

		if (!(editing_traits(e, copy->mailbox) & EMAILS_READ))
			return ERR_STALE;
		if (mailgroup_is_blocked(txn, copy->mailbox))
			return ERR_MOVED;
		if (mailgroup_sealed_get(txn, copy->mailbox, &sealed) ||
		    !editing_read(e, copy->mailbox, copy->uid, &real) ||
		    real.deleted ||
		    !emails_keywords_eq(real.keywords, copy->keywords))
			return ERR_STALE;
	}
	return ERR_NONE;
}

static enum err check_settled(struct emails_writer *w)
{
	struct emails_folder folder;
	struct emails_walk walk;
	enum err err = ERR_NONE;

	emails_folder_walk(&walk, w->a->txn, w->key);
	while (!err && emails_folder_next(&walk, &folder))
		if (folder.traits & EMAILS_READ
			    ? !emails_is_settled(w->a->txn, &folder)
			    : folder.copies > 0)
			err = ERR_STALE;
	emails_walk_end(&walk);
	return err;
}

/* An index that has been left behind by a user move must not answer. */
static enum err check_here(struct emails_writer *w)
{
	struct emails_folder folder;
	struct emails_walk walk;
	bool found = false;

	emails_folder_walk(&walk, w->a->txn, w->key);
	while (!found && emails_folder_next(&walk, &folder))
		found = folder.traits & EMAILS_LISTED;
	emails_walk_end(&walk);
	return found && mailgroup_is_blocked(w->a->txn, folder.mailbox)
		       ? ERR_MOVED
		       : ERR_NONE;
}

static enum err check_command(struct emails_writer *w,
			      const struct mailgroup_edit_emails *command)
{
	enum err err = command->conditional ? check_settled(w) : ERR_NONE;
	size_t room = EMAILS_EDIT_COPIES_MAX;

	for (size_t i = 0; i < command->count && !err; i++) {
		struct editing e = { .w = w,
				     .command = command,
				     .edit = &command->edits[i] };

		if (load(&e, &room) == ERR_NONE)
			err = check_fresh(&e);
		arena_fini(&e.arena);
	}
	return err;
}

static void make_edits(struct emails_writer *w,
		       const struct mailgroup_edit_emails *command,
		       struct mailgroup_edit_emails_result *result)
{
	size_t room = EMAILS_EDIT_COPIES_MAX;

	result->count = command->count;
	for (size_t i = 0; i < command->count; i++) {
		struct editing e = { .w = w,
				     .command = command,
				     .edit = &command->edits[i],
				     .outcome = &result->outcomes[i] };
		enum err err = load(&e, &room);

		/* An earlier edit may have changed which ones fit `room`. */
		if (!err && check_fresh(&e))
			err = ERR_INUSE;
		e.outcome->err = err ? err : check_edit(&e);
		if (!e.outcome->err)
			editing_write(&e);
		arena_fini(&e.arena);
	}
	if (emails_is_common(w->key))
		(void)emails_common_close(w, command->key.reader, false);
	else
		emails_writer_close(w);
}

enum err mailgroup_apply_edit_emails(struct mailgroup_apply *a,
				     struct mailgroup_edit_emails *command)
{
	struct mailgroup_edit_emails_result *result =
		ARENA_NEW(a->arena, struct mailgroup_edit_emails_result);
	struct emails_source source;
	struct emails_writer w;
	enum err err;

	if (emails_is_common(command->key) ||
	    !emails_source_get(a->txn, command->key, &source) ||
	    source.header.building || source.header.epoch != command->epoch ||
	    !emails_writer_open(&w, a, source.key))
		return ERR_STALE;
	err = check_here(&w);
	if (!err) {
		result->old_state = w.header.states[EMAILS_OF_EMAIL];
		result->mismatch = command->conditional &&
				   command->state != result->old_state &&
				   !MUTANT("state_unchecked");
		err = result->mismatch ? ERR_NONE : check_command(&w, command);
	}
	if (err)
		return err;
	if (!result->mismatch)
		make_edits(&w, command, result);
	if (emails_source_get(a->txn, command->key, &source))
		result->header = source.header;
	mailgroup_edit_emails_result_encode(result, &a->result->payload);
	return ERR_NONE;
}

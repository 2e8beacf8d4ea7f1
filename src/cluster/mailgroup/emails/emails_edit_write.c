/*
 * Makes an edit by the commands that IMAP uses, so that events, kept messages
 * and the \Seen of other users are as with IMAP, and updates the index.
 *
 * Copies are added before any is removed. If a command is refused in spite of
 * the checks, the edit stops there, and no mail is lost.
 */
#include "base/fault.h"
#include "base/feature/feature.h"
#include "cluster/mailgroup/emails/emails_edit.h"
#include "cluster/mailgroup/emails/emails_keywords.h"
#include "cluster/mailgroup/emails/emails_plan.h"
#include "cluster/mailgroup/mailgroup_deleted.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_usage.h"
#include "raft/apply/meta.h"

#define KEYWORD_FLAGS (MAILGROUP_ANSWERED | MAILGROUP_FLAGGED | MAILGROUP_DRAFT)

/* A command within the edit, with the one or two mailboxes that it changes. */
struct inner {
	uint16_t kind;
	uint64_t mailboxes[2];
	bool was_settled[2];
	struct buf body;
	struct command_result result;
};

/* `encoded` is the result of the encoder. False: it was refused. */
static bool run(struct editing *e, struct inner *inner, enum err encoded)
{
	struct mailgroup_apply a = *e->w->a;
	struct emails_folder folder;

	for (size_t i = 0; i < ARRAY_LEN(inner->mailboxes); i++)
		inner->was_settled[i] =
			inner->mailboxes[i] != 0 &&
			emails_folder_get(a.txn, e->w->key, inner->mailboxes[i],
					  &folder) &&
			emails_is_settled(a.txn, &folder);
	a.arena = &e->arena;
	e->outcome->err =
		encoded ? encoded
			: mailgroup_apply_within(&a, inner->kind,
						 buf_slice(&inner->body),
						 &inner->result);
	return !e->outcome->err;
}

/* After the index has got the changes: no plan needs to look for them. */
static void finish(struct editing *e, struct inner *inner)
{
	struct store_txn *txn = e->w->a->txn;
	struct emails_folder folder;

	for (size_t i = 0; i < ARRAY_LEN(inner->mailboxes); i++) {
		if (!inner->was_settled[i] ||
		    !emails_folder_get(txn, e->w->key, inner->mailboxes[i],
				       &folder))
			continue;
		folder.progress = emails_settled_at(txn, folder.mailbox);
		emails_folder_put(e->w, &folder);
	}
	buf_fini(&inner->body);
	buf_fini(&inner->result.payload);
}

static void index_copy(struct editing *e, uint64_t mailbox, uint32_t uid,
		       struct emails_copy *copy_r)
{
	if (editing_read(e, mailbox, uid, copy_r))
		emails_copy_put(e->w, *copy_r, &e->body);
}

/* ---- keywords ---- */

static void store(struct editing *e, struct emails_copy *copy,
		  enum mailgroup_store_mode mode, struct slice keywords)
{
	struct uid_range range = { copy->uid, copy->uid };
	struct mailgroup_store command = {
		.mailbox = copy->mailbox,
		.user = e->command->key.reader,
		.mode = mode,
		.mask = MAILGROUP_FLAGS_ALL,
		.uids = { .ranges = &range, .count = 1 },
	};
	struct inner inner = { .kind = MAILGROUP_STORE,
			       .mailboxes = { copy->mailbox } };

	if (keywords.len == 0 || e->outcome->err)
		return;
	command.flags =
		emails_keywords_split(keywords, &e->arena, &command.keywords);
	if (run(e, &inner, mailgroup_store_encode(&command, &inner.body)))
		index_copy(e, copy->mailbox, copy->uid, copy);
	finish(e, &inner);
}

static void remove_others(struct editing *e, struct emails_copy *copy,
			  struct slice keywords)
{
	store(e, copy, MAILGROUP_STORE_REMOVE,
	      editing_except(e, copy->keywords, keywords));
}

static void set_keywords(struct editing *e, struct emails_copy *copy,
			 struct slice keywords)
{
	/* Only the result must fit. Older entries keep the order they had. */
	if (editing_has_more_keywords(e))
		remove_others(e, copy, keywords);
	store(e, copy, MAILGROUP_STORE_ADD,
	      editing_except(e, keywords, copy->keywords));
	remove_others(e, copy, keywords);
}

/* The outcome says `altered` if some are left out. */
static void add_those_that_fit(struct editing *e, struct emails_copy *copy,
			       struct slice keywords)
{
	struct slice rest = editing_except(e, keywords, copy->keywords);

	while (e->outcome->err == ERR_LIMIT ||
	       (!e->outcome->err && rest.len > 0)) {
		e->outcome->err = ERR_NONE;
		store(e, copy, MAILGROUP_STORE_ADD, slice_cut(&rest, ' '));
	}
}

/* ---- new copies ---- */

/* The limits are passed on for the quota's events, if they cannot refuse. */
static struct mailgroup_target target_of(const struct editing *e,
					 uint64_t mailbox)
{
	struct mailgroup_target target = {
		.mailbox = mailbox,
		.root = e->w->key.root,
		.quota_octets = e->command->quota_octets,
		.quota_messages = e->command->quota_messages,
	};
	struct mailgroup_mailbox row;
	struct mailgroup_usage usage;

	(void)mailgroup_mailbox_get(e->w->a->txn, mailbox, &row);
	mailgroup_usage_get(e->w->a->txn, row.root ? row.root : target.root,
			    &usage);
	usage.messages++;
	usage.octets += e->body.size;
	if (mailgroup_usage_check(&target, usage) ||
	    deleted_mail_check(e->w->a, row.root ? row.root : target.root,
			       &target))
		target.quota_octets = target.quota_messages = 0;
	return target;
}

static void append(struct editing *e, uint64_t mailbox)
{
	struct mailgroup_message message = e->edit->message;
	const uint64_t anyone = 1; /* apply does not look at the holders */
	const struct mailgroup_append command = {
		.target = target_of(e, mailbox),
		.user = e->command->key.reader,
		.holders = { &anyone, 1 },
		.messages = &message,
		.count = 1,
	};
	struct inner inner = { .kind = MAILGROUP_APPEND,
			       .mailboxes = { mailbox } };
	struct mailgroup_append_result result;
	struct emails_copy copy;

	message.flags = emails_keywords_split(
		editing_allowed(e, e->keywords, editing_traits(e, mailbox)),
		&e->arena, &message.keywords);
	if (run(e, &inner, mailgroup_append_encode(&command, &inner.body)) &&
	    !mailgroup_append_result(buf_slice(&inner.result.payload), &result))
		index_copy(e, mailbox, result.first_uid, &copy);
	finish(e, &inner);
}

/* A user who deletes spam does not say that it is wanted. */
static enum mailgroup_purpose purpose_of(uint8_t from, uint8_t to)
{
	if ((from & EMAILS_JUNK) == (to & EMAILS_JUNK) || (to & EMAILS_TRASH))
		return MAILGROUP_ORDINARY;
	return to & EMAILS_JUNK ? MAILGROUP_JUNK : MAILGROUP_NOT_JUNK;
}

static void note_left(struct editing *e, const struct emails_copy *copy,
		      uint64_t entered)
{
	emails_copy_remove(e->w, copy->mailbox, copy->uid);
	if (e->outcome->left != 0)
		return;
	e->outcome->left = copy->mailbox;
	e->outcome->left_uid = copy->uid;
	e->outcome->entered = entered;
}

static void copy_to(struct editing *e, const struct emails_copy *source,
		    uint64_t mailbox, bool move)
{
	uint8_t traits = editing_traits(e, mailbox);
	struct slice keywords = editing_allowed(e, e->keywords, traits);
	bool differs = !emails_keywords_eq(keywords, source->keywords);
	struct uid_range range = { source->uid, source->uid };
	struct mailgroup_copy command = {
		.source = source->mailbox,
		.target = target_of(e, mailbox),
		.move = move,
		.uids = { .ranges = &range, .count = 1 },
		.left_out = { differs ? KEYWORD_FLAGS : 0,
			      !(traits & EMAILS_SET_KEYWORDS),
			      e->command->key.reader, true },
	};
	struct inner inner = { .kind = MAILGROUP_COPY,
			       .mailboxes = { source->mailbox, mailbox } };
	struct mailgroup_copy_result result = { 0 };
	struct emails_copy made = { .uid = 0 };

	command.target.purpose =
		purpose_of(editing_traits(e, source->mailbox), traits);
	if (!emails_keywords_have(keywords, EMAILS_SEEN))
		command.left_out.flags |= MAILGROUP_SEEN;
	if (run(e, &inner, mailgroup_copy_encode(&command, &inner.body)) &&
	    !mailgroup_copy_result(buf_slice(&inner.result.payload), &result))
		index_copy(e, mailbox, result.first_uid, &made);
	if (made.uid != 0 && move)
		note_left(e, source, mailbox);
	uidset_fini(&result.copied);
	finish(e, &inner);
	if (made.uid == 0)
		return;
	set_keywords(e, &made, keywords);
	if (e->outcome->err == ERR_LIMIT && editing_has_more_keywords(e))
		add_those_that_fit(e, &made, keywords);
}

/* ---- the edit ---- */

static void expunge(struct editing *e, const struct emails_copy *copy)
{
	struct uid_range range = { copy->uid, copy->uid };
	const struct mailgroup_expunge_keep command = {
		.keep_ms = e->command->keep_ms,
		.expunge = { .mailbox = copy->mailbox,
			     .uids = { .ranges = &range, .count = 1 } },
		.deleter = e->command->deleter,
	};
	bool keeps = command.keep_ms > 0;
	struct inner inner = {
		.kind = keeps ? MAILGROUP_EXPUNGE_KEEP : MAILGROUP_EXPUNGE,
		.mailboxes = { copy->mailbox },
	};

	if (run(e, &inner,
		keeps ? mailgroup_expunge_keep_encode(&command, &inner.body)
		      : mailgroup_expunge_encode(&command.expunge,
						 &inner.body)))
		note_left(e, copy, 0);
	finish(e, &inner);
}

/* Returns the copy that was moved, or NULL. */
static const struct emails_copy *add_copies(struct editing *e)
{
	const struct emails_copy *source = editing_source(e);
	bool move = source && e->entered_count > 0 &&
		    editing_leaves(e, source->mailbox);

	for (size_t i = 0; i < e->entered_count && !e->outcome->err; i++)
		if (!source)
			append(e, e->entered[i]);
		else
			copy_to(e, source, e->entered[i],
				move && i + 1 == e->entered_count);
	return move ? source : NULL;
}

void editing_write(struct editing *e)
{
	const struct emails_copy *moved;
	struct emails_email email;

	for (size_t i = 0; i < e->count; i++)
		if (!editing_leaves(e, e->copies[i].mailbox))
			set_keywords(e, &e->copies[i],
				     editing_result(e, &e->copies[i]));
	moved = add_copies(e);
	for (size_t i = 0; i < e->count && !e->outcome->err; i++)
		if (&e->copies[i] != moved &&
		    !(moved && MUTANT("move_leaves_copy")) &&
		    editing_leaves(e, e->copies[i].mailbox))
			expunge(e, &e->copies[i]);
	if (e->edit->kind == EMAILS_DESTROY)
		return;
	(void)emails_email_get(e->w->a->txn, e->w->key,
			       emails_id_of(&e->body.hash), &email);
	if (e->edit->kind == EMAILS_CREATE)
		e->outcome->thread = email.thread;
	e->outcome->altered =
		!emails_keywords_eq(editing_keywords(e, &email), e->keywords);
}

bool editing_has_more_keywords(const struct editing *e)
{
	return level_has(meta_feature_level(e->w->a->txn),
			 FEATURE_MORE_KEYWORDS);
}

/*
 * STORE and EXPUNGE: messages change and go.
 *
 * UNCHANGEDSINCE is tested here, against the state that the log made, so two
 * conditional stores cannot both win (RFC 7162). Failures are refusals before
 * anything is written.
 */
#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_changes.h"
#include "cluster/mailgroup/mailgroup_events.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "raft/apply/meta.h"

/* ---- STORE ---- */

struct storing {
	struct mailgroup_store command;
	struct mailgroup_box box;
	struct mailgroup_bits seen;
	struct mailgroup_keyword_bits keywords;
	int64_t newly_seen;
	bool has_private; /* it has made private changes */
	bool has_common;  /* and others */
	struct mailgroup_store_result result;
};

/* Model step M11. Most mailboxes have no claims, and are not walked twice. */
static bool is_any_claimed(const struct mailgroup_box *box,
			   const struct uidset *uids)
{
	struct mailgroup_state state;

	if (box->row.claimed == 0)
		return false;
	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last && uid < box->row.uidnext;
		     uid++)
			if (mailgroup_state_get(box->apply->txn, box->id,
						(uint32_t)uid, &state) &&
			    state.claim != 0)
				return true;
	return false;
}

/* Only a mailbox with very many keywords can give one message too many. */
static bool exceeds_a_message(const struct storing *s)
{
	const struct uidset *uids = &s->command.uids;
	struct mailgroup_state state;

	if (s->command.mode != MAILGROUP_STORE_ADD ||
	    s->box.names.table.count < MAILGROUP_KEYWORDS_MAX)
		return false;
	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last && uid < s->box.row.uidnext;
		     uid++)
			if (mailgroup_state_get(s->box.apply->txn, s->box.id,
						(uint32_t)uid, &state) &&
			    !keyword_set_add_all(&state.keywords, &s->keywords))
				return true;
	return false;
}

static enum err store_look(struct mailgroup_apply *a, struct storing *s)
{
	const struct mailgroup_store *command = &s->command;
	enum err err = mailgroup_box_open(&s->box, a, command->mailbox, 0);

	if (err == ERR_NONE)
		err = mailgroup_box_may_change(&s->box);
	if (err == ERR_NONE && is_any_claimed(&s->box, &command->uids))
		err = ERR_INUSE;
	if (err != ERR_NONE)
		return err;
	mailgroup_bits_init(
		&s->seen, a->txn,
		mailgroup_bits_seen(
			s->box.id,
			mailgroup_reader(&s->box.row, command->user)));
	if (command->mode != MAILGROUP_STORE_REMOVE) {
		err = mailgroup_names_intern(a, &s->box.names, s->box.id,
					     &command->keywords, &s->keywords);
		return !err && exceeds_a_message(s) ? ERR_LIMIT : err;
	}
	s->keywords = mailgroup_names_lookup(a, &s->box.names, s->box.id,
					     &command->keywords);
	return ERR_NONE;
}

static uint8_t new_flags(const struct mailgroup_store *command, uint8_t old)
{
	unsigned mask = command->mask;
	unsigned flags = command->flags & mask;

	switch (command->mode) {
	case MAILGROUP_STORE_REPLACE:
		return (uint8_t)((old & ~mask) | flags);
	case MAILGROUP_STORE_ADD:
		return (uint8_t)(old | flags);
	case MAILGROUP_STORE_REMOVE:
		return (uint8_t)(old & ~flags);
	}
	return old;
}

static void change_keywords(const struct storing *s,
			    struct mailgroup_keyword_bits *keywords)
{
	switch (s->command.mode) {
	case MAILGROUP_STORE_REPLACE:
		if (s->command.may_keywords)
			keyword_set_copy(keywords, &s->keywords);
		break;
	case MAILGROUP_STORE_ADD:
		(void)keyword_set_add_all(keywords, &s->keywords);
		break;
	case MAILGROUP_STORE_REMOVE:
		keyword_set_remove_all(keywords, &s->keywords);
		break;
	}
}

/* Sets the user's bit as `flags` says; true: it changed. */
static bool store_seen(struct storing *s, uint32_t uid, uint8_t flags)
{
	bool now = (flags & MAILGROUP_SEEN) != 0;

	if (mailgroup_bits_has(&s->seen, uid) == now)
		return false;
	if (now)
		mailgroup_bits_set(&s->seen, uid);
	else
		mailgroup_bits_clear(&s->seen, uid);
	s->newly_seen += now ? 1 : -1;
	return true;
}

static bool seen_is_private(const struct storing *s)
{
	return s->has_private ||
	       (!s->box.row.shared_seen.on && s->command.user != 0 &&
		level_has(meta_feature_level(s->box.apply->txn),
			  FEATURE_PRIVATE_SEEN));
}

static void store_one(struct storing *s, uint32_t uid,
		      const struct mailgroup_state *old)
{
	struct mailgroup_state now = *old;
	bool seen = mailgroup_bits_has(&s->seen, uid);
	uint8_t flags =
		new_flags(&s->command,
			  (uint8_t)(old->flags | (seen ? MAILGROUP_SEEN : 0)));
	bool changed;

	now.flags = (uint8_t)(flags & ~(unsigned)MAILGROUP_SEEN);
	change_keywords(s, &now.keywords);
	changed = store_seen(s, uid, flags);
	if (now.flags != old->flags ||
	    !mailgroup_keywords_eq(&now.keywords, &old->keywords) ||
	    (changed && !seen_is_private(s))) {
		mailgroup_box_change(&s->box, uid, old, &now);
		s->has_common = true;
	} else if (changed) {
		mailgroup_box_change_private(&s->box, uid, old);
		s->has_private = true;
	}
}

static void store_uid(struct storing *s, uint32_t uid)
{
	struct mailgroup_state state;

	if (uid >= s->box.row.uidnext ||
	    !mailgroup_state_get(s->box.apply->txn, s->box.id, uid, &state))
		uidset_add(&s->result.missing, uid, uid);
	else if (s->command.conditional &&
		 state.modseq > s->command.unchangedsince && !MUTANT("M26"))
		uidset_add(&s->result.modified, uid, uid);
	else
		store_one(s, uid, &state);
}

static void store_write(struct mailgroup_apply *a, struct storing *s)
{
	const struct uidset *uids = &s->command.uids;

	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last; uid++)
			store_uid(s, (uint32_t)uid);
	mailgroup_bits_flush(&s->seen);
	if (s->newly_seen != 0)
		mailgroup_seen_add_private(a, s->box.id, s->seen.of.user,
					   s->newly_seen,
					   s->has_private ? s->box.modseq : 0);
	if (!s->has_common)
		s->box.reader = s->command.user;
	if (s->box.modseq != 0)
		mailgroup_box_close(&s->box);
	s->result.modseq = s->box.modseq;
	mailgroup_store_result_encode(&s->result, &a->result->payload);
}

void mailgroup_store_fields(struct codec *codec,
			    struct mailgroup_store *command)
{
	static const char *const modes[] = {
		[MAILGROUP_STORE_REPLACE] = "replace",
		[MAILGROUP_STORE_ADD] = "add",
		[MAILGROUP_STORE_REMOVE] = "remove",
	};

	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &command->mailbox);
	codec_var64(codec, &command->user);
	command->mode =
		codec_enum(codec, command->mode, MAILGROUP_STORE_REPLACE,
			   MAILGROUP_STORE_REMOVE);
	codec_bits(codec, &command->flags, MAILGROUP_FLAGS_ALL);
	codec_bits(codec, &command->mask, MAILGROUP_FLAGS_ALL);
	codec_bool(codec, &command->may_keywords);
	codec_bool(codec, &command->conditional);
	codec_var64(codec, &command->unchangedsince);
	mailgroup_keyword_list_fields(codec, &command->keywords);
	codec_uids(shown_as(codec, "uids"), &command->uids, MAILGROUP_ROWS_MAX);
	if (!codec->json)
		return;
	codec_show_word(codec, "mode", modes, command->mode);
	mailgroup_print_flags(codec->json, command->flags, &command->keywords);
	if (command->conditional)
		codec_show_number(codec, "unchangedsince",
				  command->unchangedsince);
}

enum err mailgroup_apply_store(struct mailgroup_apply *a,
			       struct mailgroup_store *command)
{
	struct storing s = { .command = *command };
	enum err err = store_look(a, &s);

	if (!err)
		store_write(a, &s);
	uidset_fini(&s.result.modified);
	uidset_fini(&s.result.missing);
	return err;
}

/* ---- EXPUNGE ---- */

/*
 * Lists the UIDs that are worth a look. It saves reads, and does not change the
 * result: the others would be skipped. False: all are.
 */
static bool expunge_narrow(struct store_txn *txn,
			   const struct mailgroup_expunge *command,
			   struct uidset *uids_r)
{
	uint64_t limit = uidset_size(&command->uids) / 2;

	if (!command->only_deleted || limit == 0 ||
	    !mailgroup_try_deleted(txn, command->mailbox, limit, uids_r))
		return false;
	uidset_intersect(uids_r, &command->uids);
	return true;
}

/*
 * Those of `uids` that exist and, if it is asked for, have \Deleted. Claimed
 * ones stay: if the claim is refused they are still there (model step M11).
 */
static void expunge_choose(const struct mailgroup_box *box,
			   const struct mailgroup_expunge *command,
			   struct uidset *chosen)
{
	struct mailgroup_state state;

	for (size_t i = 0; i < command->uids.count; i++)
		for (uint64_t uid = command->uids.ranges[i].first;
		     uid <= command->uids.ranges[i].last &&
		     uid < box->row.uidnext;
		     uid++)
			if (mailgroup_state_get(box->apply->txn, box->id,
						(uint32_t)uid, &state) &&
			    state.claim == 0 &&
			    (!command->only_deleted ||
			     (state.flags & MAILGROUP_DELETED) != 0))
				uidset_add(chosen, (uint32_t)uid,
					   (uint32_t)uid);
}

static enum err expunge(struct mailgroup_apply *a,
			struct mailgroup_expunge command,
			struct mailgroup_removal removal)
{
	struct mailgroup_expunge_result result = { 0 };
	struct uidset fewer = { 0 };
	struct mailgroup_box box;
	enum err err = mailgroup_box_open(&box, a, command.mailbox, 0);

	if (!err)
		err = mailgroup_box_may_change(&box);
	if (err)
		return err;
	if (expunge_narrow(a->txn, &command, &fewer))
		command.uids = fewer;
	expunge_choose(&box, &command, &result.expunged);
	uidset_fini(&fewer);
	err = mailgroup_keep(a, box.id, &result.expunged, removal);
	if (!err && result.expunged.count > 0) {
		mailgroup_box_expunge(&box, &result.expunged);
		mailgroup_box_close(&box);
		mailgroup_event_expunged(&box, &result.expunged);
		result.modseq = box.modseq;
	}
	if (!err)
		mailgroup_expunge_result_encode(&result, &a->result->payload);
	uidset_fini(&result.expunged);
	return err;
}

void mailgroup_expunge_fields(struct codec *codec,
			      struct mailgroup_expunge *command)
{
	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &command->mailbox);
	codec_bool(codec, &command->only_deleted);
	codec_uids(shown_as(codec, "uids"), &command->uids, MAILGROUP_ROWS_MAX);
	codec_show_flag(codec, "only_deleted", command->only_deleted);
}

enum err mailgroup_apply_expunge(struct mailgroup_apply *a,
				 struct mailgroup_expunge *command)
{
	return expunge(a, *command, (struct mailgroup_removal){ 0 });
}

void mailgroup_expunge_keep_fields(struct codec *codec,
				   struct mailgroup_expunge_keep *command)
{
	codec_var64(codec, &command->keep_ms);
	mailgroup_expunge_fields(codec, &command->expunge);
	mailgroup_deleter_field(codec, &command->deleter);
	if (mailgroup_is_kept_id(command->expunge.mailbox))
		codec_fail(codec, ERR_INVALID);
}

enum err mailgroup_apply_expunge_keep(struct mailgroup_apply *a,
				      struct mailgroup_expunge_keep *command)
{
	return expunge(
		a, command->expunge,
		(struct mailgroup_removal){ .keep_ms = command->keep_ms,
					    .deleter = command->deleter });
}

void mailgroup_expunge_by_fields(struct codec *codec,
				 struct mailgroup_expunge_by *command)
{
	command->cause = codec_enum(codec, command->cause, MAILGROUP_BY_EXPIRY,
				    MAILGROUP_BY_ADMIN);
	mailgroup_expunge_keep_fields(codec, &command->keep);
	codec_show_number(codec, "cause", command->cause);
	codec_show_number(codec, "keep_ms", command->keep.keep_ms);
}

enum err mailgroup_apply_expunge_by(struct mailgroup_apply *a,
				    struct mailgroup_expunge_by *command)
{
	return expunge(a, command->keep.expunge,
		       (struct mailgroup_removal){ command->cause,
						   command->keep.keep_ms,
						   command->keep.deleter });
}

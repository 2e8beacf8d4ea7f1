/*
 * ADOPT_ADD, ADOPT_SYNC and ADOPT_MARK: mail with given UIDs.
 *
 * A staged mailbox keeps no record of expunges, because it never saw most of
 * them. Its floor for QRESYNC follows HIGHESTMODSEQ instead.
 */
#include "cluster/mailgroup/mailgroup_adopt.h"

#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "raft/apply/meta.h"

/* The version of a shared \Seen before the switch; every intent's is higher. */
#define STAGED_SEEN_VERSION 1

struct adopting {
	struct mailgroup_apply *apply;
	struct mailgroup_box box;
	struct mailgroup_keyword_bits *keywords; /* of each listed message */
	struct mailgroup_bits seen;
	int64_t seen_more;
	struct mailgroup_adopt_result result;
};

bool mailgroup_adopted_since(struct store_txn *txn, uint64_t mailbox,
			     uint64_t index)
{
	struct mailgroup_mailbox row;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	return row.adoption.index > index;
}

/* ---- what the three share ---- */

/* Until the ADOPT_MARK with a UIDNEXT that ends each pass. */
static void note_partial(struct adopting *s)
{
	s->box.row.adoption.partial =
		s->box.adopting && level_has(meta_feature_level(s->apply->txn),
					     FEATURE_RESTORE_GUARD);
}

static enum err take_token(struct adopting *s, uint64_t token)
{
	struct mailgroup_adoption *adoption = &s->box.row.adoption;

	if (token < adoption->token ||
	    (token == adoption->token && adoption->in_use))
		return ERR_DENIED;
	if (s->box.row.copying.id.turn != 0 || s->box.row.claimed > 0)
		return ERR_INUSE;
	s->box.adopting = true;
	if (token > adoption->token) {
		*adoption = (struct mailgroup_adoption){
			.token = token,
			.index = s->apply->at->index,
		};
		note_partial(s);
	}
	if (s->box.row.shared_seen.version == STAGED_SEEN_VERSION) {
		s->box.row.shared_seen = (struct mailgroup_shared_seen){ 0 };
		s->box.row.untouched = 0;
	}
	return ERR_NONE;
}

static enum err adopting_open(struct adopting *s,
			      const struct mailgroup_adopt_target *target,
			      uint64_t user, size_t count)
{
	struct mailgroup_apply *a = s->apply;
	enum err err =
		mailgroup_box_open(&s->box, a, target->mailbox, target->root);

	if (err == ERR_NONE && target->token != 0)
		err = take_token(s, target->token);
	if (err == ERR_NONE)
		user = mailgroup_reader(&s->box.row, user);
	s->keywords = arena_zalloc(a->arena, count + 1, sizeof(*s->keywords));
	mailgroup_bits_init(&s->seen, a->txn,
			    mailgroup_bits_seen(target->mailbox, user));
	return err != ERR_NONE ? err : mailgroup_box_may_change(&s->box);
}

/* True if it changed. */
static bool set_seen(struct adopting *s, uint32_t uid, uint8_t flags)
{
	bool seen = (flags & MAILGROUP_SEEN) != 0;

	if (mailgroup_bits_has(&s->seen, uid) == seen)
		return false;
	if (seen)
		mailgroup_bits_set(&s->seen, uid);
	else
		mailgroup_bits_clear(&s->seen, uid);
	s->seen_more += seen ? 1 : -1;
	return true;
}

static void adopting_close(struct adopting *s)
{
	mailgroup_bits_flush(&s->seen);
	if (s->seen_more != 0)
		mailgroup_seen_add(s->apply, s->box.id, s->seen.of.user,
				   s->seen_more);
	if (s->box.adopting)
		mailgroup_box_forget_vanished(&s->box);
	mailgroup_box_close(&s->box);
}

static void adopting_answer(struct adopting *s)
{
	const struct mailgroup_mailbox *row = &s->box.row;

	s->result.exists = row->exists;
	s->result.size = row->size;
	s->result.uidnext = row->uidnext;
	s->result.highestmodseq = row->highestmodseq;
	s->result.used =
		row->uidnext != mailgroup_first_get(s->apply->txn).uidnext;
	mailgroup_adopt_result_encode(&s->result, &s->apply->result->payload);
	uidset_fini(&s->result.missing);
}

static uint8_t without_seen(uint8_t flags)
{
	return (uint8_t)(flags & ~(unsigned)MAILGROUP_SEEN);
}

/* ---- ADOPT_ADD ---- */

static enum err add_look_at(struct adopting *s,
			    const struct mailgroup_adopted *one,
			    struct mailgroup_keyword_bits *keywords_r)
{
	struct mailgroup_box *box = &s->box;
	struct mailgroup_fixed fixed;
	enum err err = ERR_NONE;

	if (one->uid >= box->row.uidnext)
		err = mailgroup_box_has_room(box,
					     one->uid - box->row.uidnext + 1);
	else if (mailgroup_fixed_get(s->apply->txn, box->id, one->uid, &fixed))
		return sha256_eq(&fixed.hash, &one->message.hash) ? ERR_NONE
								  : ERR_EXISTS;
	else if (!box->adopting)
		err = ERR_EXISTS;
	if (err != ERR_NONE)
		return err;
	return mailgroup_names_intern(s->apply, &box->names, box->id,
				      &one->message.keywords, keywords_r);
}

static void add_reader(struct adopting *s, uint32_t uid, uint64_t user)
{
	uint64_t reader = mailgroup_reader(&s->box.row, user);
	struct mailgroup_bits seen;

	if (reader == s->seen.of.user) {
		(void)set_seen(s, uid, MAILGROUP_SEEN);
		return;
	}
	mailgroup_bits_init(&seen, s->apply->txn,
			    mailgroup_bits_seen(s->box.id, reader));
	if (!mailgroup_bits_set(&seen, uid))
		mailgroup_seen_add(s->apply, s->box.id, reader, 1);
	mailgroup_bits_flush(&seen);
}

static void add_one(struct adopting *s, const struct mailgroup_adopted *one,
		    const struct mailgroup_keyword_bits *keywords)
{
	const struct mailgroup_message *message = &one->message;
	struct mailgroup_box *box = &s->box;
	struct mailgroup_state state = {
		.modseq = one->modseq ? one->modseq : mailgroup_box_modseq(box),
		.flags = without_seen(message->flags),
		.keywords = *keywords,
	};
	struct mailgroup_fixed fixed = {
		.date_s = message->date_s,
		.zone_min = message->zone_min,
		.saved_ms = s->apply->command->proposed_at_ms,
		.size = message->size,
		.hash = message->hash,
		.structure = message->structure,
	};

	if (one->uid < box->row.uidnext)
		box->row.adoption.index = s->apply->at->index;
	mailgroup_box_add_at(box, one->uid, &state, &fixed);
	(void)set_seen(s, one->uid, message->flags);
	for (struct unpack in = unpack_of(one->readers); in.rest.len > 0;)
		add_reader(s, one->uid, unpack_var(&in, UINT64_MAX));
	note_partial(s);
	s->result.changed++;
}

static void adopt_target_fields(struct codec *codec,
				struct mailgroup_adopt_target *target)
{
	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &target->mailbox);
	codec_var64(codec, &target->root);
	codec_var64(shown_as(codec, "token"), &target->token);
}

/* A UID above `*last`, which it replaces, and its MODSEQ. */
static void adopt_number_fields(struct codec *codec, uint32_t *uid,
				uint64_t *modseq, uint32_t *last)
{
	codec_var32(codec, uid);
	codec_var(codec, modseq, MAILGROUP_ADOPT_MODSEQ_MAX);
	if (*uid <= *last || *uid > MAILGROUP_ADOPT_UID_MAX)
		codec_fail(codec, ERR_INVALID);
	*last = *uid;
}

static void print_adopt_add(struct codec *codec,
			    const struct mailgroup_adopt_add *command)
{
	json_array_begin(codec->json, "messages");
	for (size_t i = 0; i < command->count; i++) {
		const struct mailgroup_adopted *one = &command->messages[i];

		json_object_begin(codec->json, NULL);
		codec_show_number(codec, "uid", one->uid);
		codec_show_number(codec, "modseq", one->modseq);
		codec_show_hash(codec, "hash", &one->message.hash);
		codec_show_number(codec, "size", one->message.size);
		json_object_end(codec->json);
	}
	json_array_end(codec->json);
}

static enum err check_readers(struct slice readers)
{
	for (struct unpack in = unpack_of(readers); in.rest.len > 0;)
		if (unpack_var(&in, UINT64_MAX) == 0)
			return ERR_INVALID;
	return ERR_NONE;
}

/* They follow the messages, unless none has any. `decoded` may be NULL. */
static void readers_fields(struct codec *codec,
			   const struct mailgroup_adopt_add *command,
			   struct mailgroup_adopted *decoded)
{
	bool has_any = false;

	for (size_t i = 0; !codec->err && i < command->count; i++)
		has_any |= command->messages[i].readers.len > 0;
	if (!codec_has_more(codec, has_any))
		return;
	for (size_t i = 0; !codec->err && i < command->count; i++) {
		struct slice readers = command->messages[i].readers;

		codec_checked_bytes(codec, &readers,
				    MAILGROUP_ADOPT_READERS_OCTETS,
				    check_readers);
		has_any |= readers.len > 0;
		if (decoded)
			decoded[i].readers = readers;
	}
	if (!has_any)
		codec_fail(codec, ERR_SYNTAX);
}

void mailgroup_adopt_add_fields(struct codec *codec,
				struct mailgroup_adopt_add *command)
{
	struct mailgroup_adopted *messages;
	void *array = NULL;
	uint32_t last = 0;
	size_t count;

	adopt_target_fields(codec, &command->target);
	codec_var64(codec, &command->user);
	mailgroup_holders_fields(codec, &command->holders);
	count = codec_array(codec, &command->count, MAILGROUP_ROWS_MAX,
			    sizeof(*messages), &array);
	messages = array;
	if (command->count == 0)
		codec_fail(codec, ERR_INVALID);
	for (size_t i = 0; i < count && codec->err == ERR_NONE; i++) {
		struct mailgroup_adopted one = { 0 };

		if (!codec_decodes(codec))
			one = command->messages[i];
		adopt_number_fields(codec, &one.uid, &one.modseq, &last);
		mailgroup_message_fields(codec, &one.message);
		if (one.modseq != 0 && command->target.token == 0)
			codec_fail(codec, ERR_INVALID);
		if (messages)
			messages[i] = one;
	}
	if (codec_decodes(codec))
		command->messages = messages;
	readers_fields(codec, command, messages);
	if (codec->json)
		print_adopt_add(codec, command);
}

void mailgroup_adopt_add_bodies(const struct mailgroup_adopt_add *command,
				struct mailgroup_brought *brought)
{
	for (size_t i = 0; i < command->count; i++)
		mailgroup_bring(brought, &command->holders,
				&command->messages[i].message.hash);
}

enum err mailgroup_apply_adopt_add(struct mailgroup_apply *a,
				   struct mailgroup_adopt_add *command)
{
	struct adopting s = { .apply = a };
	enum err err = adopting_open(&s, &command->target, command->user,
				     command->count);

	for (size_t i = 0; err == ERR_NONE && i < command->count; i++)
		err = add_look_at(&s, &command->messages[i], &s.keywords[i]);
	if (err)
		return err;
	for (size_t i = 0; i < command->count; i++)
		if (!mailgroup_bits_has(&s.box.uids, command->messages[i].uid))
			add_one(&s, &command->messages[i], &s.keywords[i]);
	adopting_close(&s);
	adopting_answer(&s);
	return ERR_NONE;
}

/* ---- ADOPT_SYNC ---- */

static void sync_expunge(struct adopting *s,
			 const struct mailgroup_adopt_sync *command)
{
	struct uidset gone = { 0 };
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	uint32_t count = 0;
	size_t at = 0;

	mailgroup_walk_begin(&walk, s->apply->txn, s->box.id, command->user,
			     command->first, command->last, MAILGROUP_STATE);
	while (!s->result.more && mailgroup_walk_next(&walk, &row)) {
		while (at < command->count &&
		       command->messages[at].uid < row.uid)
			at++;
		if (at < command->count && command->messages[at].uid == row.uid)
			continue;
		s->result.more = count == MAILGROUP_ROWS_MAX;
		if (s->result.more)
			continue;
		uidset_add(&gone, row.uid, row.uid);
		count++;
	}
	mailgroup_walk_end(&walk);
	if (count > 0) {
		mailgroup_box_remove(&s->box, &gone);
		note_partial(s);
	}
	s->result.changed += count;
	uidset_fini(&gone);
}

/* A message's MODSEQ never falls, whatever the source says. */
static void sync_flags(struct adopting *s,
		       const struct mailgroup_adopt_flags *one,
		       const struct mailgroup_state *old,
		       const struct mailgroup_keyword_bits *keywords)
{
	struct mailgroup_state now = *old;
	bool differs = set_seen(s, one->uid, one->flags);

	now.flags = without_seen(one->flags);
	now.keywords = *keywords;
	differs |= now.flags != old->flags ||
		   !mailgroup_keywords_eq(&now.keywords, &old->keywords);
	if (differs && one->modseq == 0)
		now.modseq = mailgroup_box_modseq(&s->box);
	if (one->modseq > old->modseq)
		now.modseq = one->modseq;
	if (!differs && now.modseq == old->modseq)
		return;
	mailgroup_box_change_at(&s->box, one->uid, old, &now);
	s->result.changed++;
}

static void sync_write(struct adopting *s,
		       const struct mailgroup_adopt_sync *command)
{
	if (command->last != 0 && !command->seen_only)
		sync_expunge(s, command);
	for (size_t i = 0; i < command->count; i++) {
		const struct mailgroup_adopt_flags *one = &command->messages[i];
		struct mailgroup_state old;

		if (!mailgroup_state_get(s->apply->txn, s->box.id, one->uid,
					 &old))
			uidset_add(&s->result.missing, one->uid, one->uid);
		else if (command->seen_only)
			s->result.changed += set_seen(s, one->uid, one->flags);
		else
			sync_flags(s, one, &old, &s->keywords[i]);
	}
	/* No MODSEQ has changed, so email indexes must compare everything. */
	if (command->seen_only && s->result.changed > 0 &&
	    level_has(meta_feature_level(s->apply->txn),
		      FEATURE_COMMON_INDEXES))
		s->box.row.adoption.index = s->apply->at->index;
	adopting_close(s);
}

/* The keywords of a missing message get their numbers when it is added. */
static enum err sync_look(struct adopting *s,
			  const struct mailgroup_adopt_sync *command)
{
	struct mailgroup_box *box = &s->box;
	enum err err = adopting_open(s, &command->target, command->user,
				     command->count);

	for (size_t i = 0; err == ERR_NONE && i < command->count; i++) {
		const struct mailgroup_adopt_flags *one = &command->messages[i];

		if (!command->seen_only &&
		    mailgroup_bits_has(&box->uids, one->uid))
			err = mailgroup_names_intern(s->apply, &box->names,
						     box->id, &one->keywords,
						     &s->keywords[i]);
	}
	return err;
}

void mailgroup_adopt_sync_fields(struct codec *codec,
				 struct mailgroup_adopt_sync *command)
{
	struct mailgroup_adopt_flags *messages;
	void *array = NULL;
	uint32_t last = 0;
	size_t count;

	adopt_target_fields(codec, &command->target);
	codec_var64(codec, &command->user);
	codec_bool(codec, &command->seen_only);
	codec_var32(shown_as(codec, "first"), &command->first);
	codec_var32(shown_as(codec, "last"), &command->last);
	if (command->target.token == 0 || command->first > command->last)
		codec_fail(codec, ERR_INVALID);
	count = codec_array(codec, &command->count, MAILGROUP_ROWS_MAX,
			    sizeof(*messages), &array);
	messages = array;
	for (size_t i = 0; i < count && codec->err == ERR_NONE; i++) {
		struct mailgroup_adopt_flags one = { 0 };

		if (!codec_decodes(codec))
			one = command->messages[i];
		adopt_number_fields(codec, &one.uid, &one.modseq, &last);
		codec_bits(codec, &one.flags, MAILGROUP_FLAGS_ALL);
		mailgroup_keyword_list_fields(codec, &one.keywords);
		if (messages)
			messages[i] = one;
	}
	if (codec_decodes(codec))
		command->messages = messages;
	codec_show_number(codec, "listed", command->count);
}

enum err mailgroup_apply_adopt_sync(struct mailgroup_apply *a,
				    struct mailgroup_adopt_sync *command)
{
	struct adopting s = { .apply = a };
	enum err err = sync_look(&s, command);

	if (err)
		return err;
	sync_write(&s, command);
	adopting_answer(&s);
	return ERR_NONE;
}

/* ---- ADOPT_MARK ---- */

static enum err mark_write(struct adopting *s,
			   const struct mailgroup_adopt_mark *command)
{
	struct mailgroup_mailbox *row = &s->box.row;

	if (row->copying.id.turn != 0)
		return ERR_INUSE;
	if (command->uidnext > row->uidnext)
		row->uidnext = command->uidnext;
	if (command->uidnext != 0)
		row->adoption.partial = false;
	if (command->shares_seen && s->box.adopting &&
	    row->shared_seen.version == 0) {
		row->shared_seen = (struct mailgroup_shared_seen){
			.version = STAGED_SEEN_VERSION,
			.on = true,
			.reader = command->reader,
		};
		row->untouched = row->uidnext;
	}
	if (command->modseq > row->highestmodseq) {
		row->highestmodseq = command->modseq;
		mailgroup_box_forget_vanished(&s->box);
	}
	adopting_close(s);
	return ERR_NONE;
}

void mailgroup_adopt_mark_fields(struct codec *codec,
				 struct mailgroup_adopt_mark *command)
{
	adopt_target_fields(codec, &command->target);
	codec_var32(shown_as(codec, "uidnext"), &command->uidnext);
	codec_var(shown_as(codec, "modseq"), &command->modseq,
		  MAILGROUP_ADOPT_MODSEQ_MAX);
	if (!codec_has_more(codec, command->shares_seen))
		return;
	codec_bool(codec, &command->shares_seen);
	codec_var64(codec, &command->reader);
	if (!command->shares_seen)
		codec_fail(codec, ERR_SYNTAX);
}

enum err mailgroup_apply_adopt_mark(struct mailgroup_apply *a,
				    struct mailgroup_adopt_mark *command)
{
	struct adopting s = { .apply = a };
	enum err err = adopting_open(&s, &command->target, 0, 0);

	if (err == ERR_NONE &&
	    (s.box.adopting || command->uidnext != 0 || command->modseq != 0))
		err = mark_write(&s, command);
	if (!err)
		adopting_answer(&s);
	return err;
}

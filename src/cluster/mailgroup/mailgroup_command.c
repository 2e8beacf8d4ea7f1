/*
 * A mail group's commands as octets.
 *
 * One function a command names its fields and limits for both directions
 * (codec.h); the macros below make encoders, decoders and checks. Failures: a
 * value above its limit or out of its range, and octets that no encoder makes.
 */
#include "cluster/mailgroup/mailgroup_command.h"

#include "base/fault.h"
#include "base/panic.h"
#include "cluster/events/event_queue.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "cluster/mailgroup/keywords/mailgroup_recent.h"
#include "cluster/mailgroup/mailgroup_structures.h"
#include "cluster/mailgroup/resource/resource.h"
#include "cluster/mailgroup/schedule/schedule_command.h"
#include "raft/apply/codec.h"
#include "cluster/mailgroup/emails/emails_command.h"
#include "cluster/mailgroup/mailgroup_adopt.h"
#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/mailgroup_filter.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_replace.h"
#include "cluster/mailgroup/mailgroup_stores.h"
#include "cluster/mailgroup/mailgroup_result.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_usage.h"
#include "cluster/mailgroup/objects/objects_command.h"

/* ---- fields that several have ---- */

void mailgroup_mailbox_field(struct codec *codec, uint64_t *mailbox)
{
	codec_var64(codec, mailbox);
	if (*mailbox == 0)
		codec_fail(codec, ERR_INVALID);
}

/* A purpose comes first, after a 0 in the place of the mailbox. */
void mailgroup_target_fields(struct codec *codec,
			     struct mailgroup_target *target)
{
	unsigned purpose = target->purpose;
	uint64_t first = purpose == MAILGROUP_ORDINARY ? target->mailbox : 0;

	codec_var64(codec, &first);
	if (first == 0) {
		codec_choice(codec, &purpose, MAILGROUP_JUNK,
			     MAILGROUP_TRASHED);
		target->purpose = (enum mailgroup_purpose)purpose;
		mailgroup_mailbox_field(codec, &target->mailbox);
	} else {
		target->mailbox = first;
	}
	codec_var64(codec, &target->root);
	codec_var64(codec, &target->quota_octets);
	codec_var64(codec, &target->quota_messages);
}

static void uids_field(struct codec *codec, struct uidset *uids)
{
	codec_uids(codec, uids, MAILGROUP_ROWS_MAX);
}

/* No octet that would end the name somewhere on its way. */
static void keyword_name(struct codec *codec, struct slice *name)
{
	codec_bytes(codec, name, MAILGROUP_KEYWORD_NAME_MAX);
	if (name->len == 0)
		codec_fail(codec, ERR_INVALID);
	for (size_t i = 0; i < name->len && codec->err == ERR_NONE; i++)
		if (name->data[i] <= ' ' || name->data[i] == 0x7f)
			codec_fail(codec, ERR_INVALID);
}

void mailgroup_keyword_list_fields(struct codec *codec,
				   struct mailgroup_keyword_list *list)
{
	void *array = NULL;
	size_t count = codec_array(codec, &list->count, MAILGROUP_KEYWORDS_MAX,
				   sizeof(struct slice), &array);
	struct slice *names = array;

	for (size_t i = 0; i < count; i++) {
		struct slice name =
			codec_decodes(codec) ? SLICE_NONE : list->names[i];

		keyword_name(codec, &name);
		if (names)
			names[i] = name;
	}
	if (codec_decodes(codec))
		list->names = names;
}

void mailgroup_holders_fields(struct codec *codec,
			      struct mailgroup_holders *holders)
{
	void *array = NULL;
	size_t count = codec_array(codec, &holders->count, COMMAND_HOLDERS_MAX,
				   sizeof(uint64_t), &array);
	uint64_t *raft_ids = array;

	for (size_t i = 0; i < count; i++) {
		uint64_t id = codec_decodes(codec) ? 0 : holders->raft_ids[i];

		codec_u64(codec, &id);
		if (raft_ids)
			raft_ids[i] = id;
	}
	if (codec_decodes(codec))
		holders->raft_ids = raft_ids;
}

static void size_field(struct codec *codec, uint64_t *size)
{
	codec_var(codec, size, MAILGROUP_SIZE_MAX);
}

/* INTERNALDATE; a zone of a day or more is none. */
static void date_fields(struct codec *codec, int64_t *date_s, int16_t *zone_min)
{
	int64_t zone = *zone_min;

	codec_signed(codec, date_s);
	codec_signed(codec, &zone);
	if (zone <= -24 * 60 || zone >= 24 * 60)
		codec_fail(codec, ERR_INVALID);
	*zone_min = (int16_t)zone;
}

static void flags_field(struct codec *codec, uint8_t *flags)
{
	codec_bits(codec, flags, MAILGROUP_FLAGS_ALL);
}

static void structure_field(struct codec *codec, struct slice *structure)
{
	codec_bytes(codec, structure, MAILGROUP_STRUCTURE_MAX);
}

/* ---- commands ---- */

void mailgroup_message_fields(struct codec *codec,
			      struct mailgroup_message *message)
{
	codec_hash(codec, &message->hash);
	size_field(codec, &message->size);
	date_fields(codec, &message->date_s, &message->zone_min);
	flags_field(codec, &message->flags);
	mailgroup_keyword_list_fields(codec, &message->keywords);
	structure_field(codec, &message->structure);
}

/* At least one. */
static void messages_fields(struct codec *codec,
			    const struct mailgroup_message **messages_p,
			    size_t *count_p)
{
	struct mailgroup_message *messages;
	void *array = NULL;
	size_t count = codec_array(codec, count_p, MAILGROUP_ROWS_MAX,
				   sizeof(*messages), &array);

	messages = array;
	if (*count_p == 0)
		codec_fail(codec, ERR_INVALID);
	for (size_t i = 0; i < count && codec->err == ERR_NONE; i++) {
		struct mailgroup_message message = { 0 };

		if (!codec_decodes(codec))
			message = (*messages_p)[i];
		mailgroup_message_fields(codec, &message);
		if (messages)
			messages[i] = message;
	}
	if (codec_decodes(codec))
		*messages_p = messages;
}

void mailgroup_append_fields(struct codec *codec,
			     struct mailgroup_append *command)
{
	mailgroup_target_fields(codec, &command->target);
	codec_var64(codec, &command->user);
	mailgroup_holders_fields(codec, &command->holders);
	messages_fields(codec, &command->messages, &command->count);
}

void mailgroup_source_field(struct codec *codec, uint64_t *source)
{
	if (codec_decodes(codec) ? codec->in.rest.len > 0 : *source != 0)
		mailgroup_mailbox_field(codec, source);
}

static void append_fields(struct codec *codec, struct mailgroup_append *command)
{
	mailgroup_append_fields(codec, command);
	mailgroup_source_field(codec, &command->source);
}

static void delivery_fields(struct codec *codec,
			    struct mailgroup_delivery *delivery)
{
	mailgroup_target_fields(codec, &delivery->target);
	codec_var64(codec, &delivery->user);
	codec_hash(codec, &delivery->key);
	flags_field(codec, &delivery->flags);
	mailgroup_keyword_list_fields(codec, &delivery->keywords);
}

void mailgroup_deliver_fields(struct codec *codec,
			      struct mailgroup_deliver *command)
{
	struct mailgroup_delivery *deliveries;
	void *array = NULL;
	size_t count;

	mailgroup_holders_fields(codec, &command->holders);
	codec_hash(codec, &command->hash);
	size_field(codec, &command->size);
	date_fields(codec, &command->date_s, &command->zone_min);
	structure_field(codec, &command->structure);
	count = codec_array(codec, &command->count, MAILGROUP_TARGETS_MAX,
			    sizeof(*deliveries), &array);
	deliveries = array;
	if (command->count == 0)
		codec_fail(codec, ERR_INVALID);
	for (size_t i = 0; i < count && codec->err == ERR_NONE; i++) {
		struct mailgroup_delivery delivery = { 0 };

		if (!codec_decodes(codec))
			delivery = command->deliveries[i];
		delivery_fields(codec, &delivery);
		if (deliveries)
			deliveries[i] = delivery;
	}
	if (codec_decodes(codec))
		command->deliveries = deliveries;
}

void mailgroup_guarded_field(struct codec *codec, uint64_t *guarded_ms)
{
	if (codec_decodes(codec) ? codec->in.rest.len == 0 : *guarded_ms == 0)
		return;
	codec_u64(codec, guarded_ms);
	if (*guarded_ms == 0)
		codec_fail(codec, ERR_SYNTAX);
}

static void deliver_window_fields(struct codec *codec,
				  struct mailgroup_deliver_window *command)
{
	codec_var(codec, &command->window_ms, MAILGROUP_DELIVERED_MS);
	mailgroup_deliver_fields(codec, &command->deliver);
	mailgroup_guarded_field(codec, &command->guarded_ms);
}

static void store_fields(struct codec *codec, struct mailgroup_store *command)
{
	unsigned mode = command->mode;

	mailgroup_mailbox_field(codec, &command->mailbox);
	codec_var64(codec, &command->user);
	codec_choice(codec, &mode, MAILGROUP_STORE_REPLACE,
		     MAILGROUP_STORE_REMOVE);
	command->mode = (enum mailgroup_store_mode)mode;
	flags_field(codec, &command->flags);
	flags_field(codec, &command->mask);
	codec_bool(codec, &command->may_keywords);
	codec_bool(codec, &command->conditional);
	codec_var64(codec, &command->unchangedsince);
	mailgroup_keyword_list_fields(codec, &command->keywords);
	uids_field(codec, &command->uids);
}

static void expunge_fields(struct codec *codec,
			   struct mailgroup_expunge *command)
{
	mailgroup_mailbox_field(codec, &command->mailbox);
	codec_bool(codec, &command->only_deleted);
	uids_field(codec, &command->uids);
}

static void expunge_keep_fields(struct codec *codec,
				struct mailgroup_expunge_keep *command)
{
	codec_var64(codec, &command->keep_ms);
	expunge_fields(codec, &command->expunge);
	mailgroup_deleter_field(codec, &command->deleter);
	if (mailgroup_is_kept_id(command->expunge.mailbox))
		codec_fail(codec, ERR_INVALID);
}

static void expunge_by_fields(struct codec *codec,
			      struct mailgroup_expunge_by *command)
{
	unsigned cause = command->cause;

	codec_choice(codec, &cause, MAILGROUP_BY_EXPIRY, MAILGROUP_BY_ADMIN);
	command->cause = (enum mailgroup_cause)cause;
	expunge_keep_fields(codec, &command->keep);
}

/* Nothing stands for nothing, at the end of a command. */
static void left_out_field(struct codec *codec, struct mailgroup_left_out *left)
{
	bool decodes = codec_decodes(codec);

	if (decodes ? codec->in.rest.len == 0
		    : !left->flags && !left->keywords && !left->names_user)
		return;
	codec_bits(codec, &left->flags, MAILGROUP_FLAGS_ALL);
	codec_bool(codec, &left->keywords);
	codec_var64(codec, &left->user);
	left->names_user = !left->flags && !left->keywords;
	if (left->names_user && left->user == 0)
		codec_fail(codec, ERR_SYNTAX);
}

static void copy_fields(struct codec *codec, struct mailgroup_copy *command)
{
	mailgroup_mailbox_field(codec, &command->source);
	mailgroup_target_fields(codec, &command->target);
	codec_bool(codec, &command->move);
	uids_field(codec, &command->uids);
	left_out_field(codec, &command->left_out);
}

static void copy_stage_fields(struct codec *codec,
			      struct mailgroup_copy_stage *command)
{
	codec_op(codec, &command->copy);
	mailgroup_mailbox_field(codec, &command->source);
	mailgroup_target_fields(codec, &command->target);
	codec_var32(codec, &command->staged);
	uids_field(codec, &command->uids);
	left_out_field(codec, &command->left_out);
}

static void copy_reveal_fields(struct codec *codec,
			       struct mailgroup_copy_reveal *command)
{
	codec_op(codec, &command->copy);
	mailgroup_target_fields(codec, &command->target);
	codec_var32(codec, &command->staged);
	mailgroup_source_field(codec, &command->source);
}

static void copy_drop_fields(struct codec *codec,
			     struct mailgroup_copy_drop *command)
{
	codec_op(codec, &command->copy);
	mailgroup_mailbox_field(codec, &command->mailbox);
}

static void seal_fields(struct codec *codec, struct mailgroup_seal *command)
{
	mailgroup_mailbox_field(codec, &command->mailbox);
	codec_added_flag(codec, &command->counts);
	if (!command->counts)
		return;
	codec_var64(codec, &command->limits.octets);
	codec_var64(codec, &command->limits.messages);
}

static void purge_fields(struct codec *codec, struct mailgroup_purge *command)
{
	mailgroup_mailbox_field(codec, &command->mailbox);
}

static void restore_fields(struct codec *codec,
			   struct mailgroup_restore *command)
{
	codec_var64(codec, &command->source);
	codec_var64(codec, &command->target);
	codec_var64(codec, &command->root);
	if (command->source == command->target)
		codec_fail(codec, ERR_INVALID);
}

static void share_seen_fields(struct codec *codec,
			      struct mailgroup_share_seen *command)
{
	mailgroup_mailbox_field(codec, &command->mailbox);
	codec_var64(codec, &command->root);
	codec_var64(codec, &command->state.version); /* 0: only a probe */
	codec_bool(codec, &command->state.on);
	codec_var64(codec, &command->state.reader);
}

static void reroot_fields(struct codec *codec, struct mailgroup_reroot *command)
{
	void *array = NULL;
	uint64_t *mailboxes;
	size_t count;

	codec_var64(codec, &command->root);
	count = codec_array(codec, &command->count, MAILGROUP_ROWS_MAX,
			    sizeof(*mailboxes), &array);
	mailboxes = array;
	for (size_t i = 0; i < count && codec->err == ERR_NONE; i++) {
		uint64_t mailbox =
			codec_decodes(codec) ? 0 : command->mailboxes[i];

		mailgroup_mailbox_field(codec, &mailbox);
		if (mailboxes)
			mailboxes[i] = mailbox;
	}
	if (codec_decodes(codec))
		command->mailboxes = mailboxes;
}

/* That of a claim's target: never the directory. */
static void group_field(struct codec *codec, uint32_t *group)
{
	codec_var32(codec, group);
	if (*group == 0)
		codec_fail(codec, ERR_INVALID);
}

static void claim_fields(struct codec *codec, struct mailgroup_claim *command)
{
	mailgroup_mailbox_field(codec, &command->source);
	group_field(codec, &command->group);
	mailgroup_target_fields(codec, &command->target);
	codec_var64(codec, &command->user);
	uids_field(codec, &command->uids);
	left_out_field(codec, &command->left_out);
}

static void claim_end_fields(struct codec *codec,
			     struct mailgroup_claim_end *command)
{
	unsigned refusal = command->refusal;

	group_field(codec, &command->group);
	codec_var32(codec, &command->slot);
	codec_var64(codec, &command->turn);
	codec_choice(codec, &refusal, 0, UINT8_MAX);
	command->refusal = (enum err)refusal;
	codec_var32(codec, &command->first_uid);
	if (command->slot >= COMMAND_SLOTS)
		codec_fail(codec, ERR_INVALID);
}

static void append_stage_fields(struct codec *codec,
				struct mailgroup_append_stage *command)
{
	codec_op(codec, &command->copy);
	mailgroup_target_fields(codec, &command->target);
	codec_var64(codec, &command->user);
	codec_var32(codec, &command->staged);
	mailgroup_holders_fields(codec, &command->holders);
	messages_fields(codec, &command->messages, &command->count);
}

static void adopt_target_fields(struct codec *codec,
				struct mailgroup_adopt_target *target)
{
	mailgroup_mailbox_field(codec, &target->mailbox);
	codec_var64(codec, &target->root);
	codec_var64(codec, &target->token);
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

static void adopt_add_fields(struct codec *codec,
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
}

static void adopt_sync_fields(struct codec *codec,
			      struct mailgroup_adopt_sync *command)
{
	struct mailgroup_adopt_flags *messages;
	void *array = NULL;
	uint32_t last = 0;
	size_t count;

	adopt_target_fields(codec, &command->target);
	codec_var64(codec, &command->user);
	codec_bool(codec, &command->seen_only);
	codec_var32(codec, &command->first);
	codec_var32(codec, &command->last);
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
		flags_field(codec, &one.flags);
		mailgroup_keyword_list_fields(codec, &one.keywords);
		if (messages)
			messages[i] = one;
	}
	if (codec_decodes(codec))
		command->messages = messages;
}

static void adopt_mark_fields(struct codec *codec,
			      struct mailgroup_adopt_mark *command)
{
	adopt_target_fields(codec, &command->target);
	codec_var32(codec, &command->uidnext);
	codec_var(codec, &command->modseq, MAILGROUP_ADOPT_MODSEQ_MAX);
	if (codec_decodes(codec) ? codec->in.rest.len == 0
				 : !command->shares_seen)
		return;
	codec_bool(codec, &command->shares_seen);
	codec_var64(codec, &command->reader);
	if (!command->shares_seen)
		codec_fail(codec, ERR_SYNTAX);
}

#define deliver_fields mailgroup_deliver_fields
MAILGROUP_CODEC_DEFINE(append)
MAILGROUP_CODEC_DEFINE(deliver)
MAILGROUP_CODEC_DEFINE(deliver_window)
MAILGROUP_CODEC_DEFINE(store)
MAILGROUP_CODEC_DEFINE(expunge)
MAILGROUP_CODEC_DEFINE(expunge_keep)
MAILGROUP_CODEC_DEFINE(expunge_by)
MAILGROUP_CODEC_DEFINE(copy)
MAILGROUP_CODEC_DEFINE(copy_stage)
MAILGROUP_CODEC_DEFINE(copy_reveal)
MAILGROUP_CODEC_DEFINE(copy_drop)
MAILGROUP_CODEC_DEFINE(seal)
MAILGROUP_CODEC_DEFINE(purge)
MAILGROUP_CODEC_DEFINE(restore)
MAILGROUP_CODEC_DEFINE(reroot)
MAILGROUP_CODEC_DEFINE(share_seen)
MAILGROUP_CODEC_DEFINE(claim)
MAILGROUP_CODEC_DEFINE(claim_end)
MAILGROUP_CODEC_DEFINE(append_stage)
MAILGROUP_CODEC_DEFINE(adopt_add)
MAILGROUP_CODEC_DEFINE(adopt_sync)
MAILGROUP_CODEC_DEFINE(adopt_mark)

void mailgroup_give_holders(const struct mailgroup_holders *holders,
			    struct command_holders *holders_r)
{
	MUST(holders->count <= COMMAND_HOLDERS_MAX);
	holders_r->needed = true;
	holders_r->count = holders->count;
	for (size_t i = 0; i < holders->count; i++)
		holders_r->raft_ids[i] = holders->raft_ids[i];
}

#define CHECK_DEFINE(x)                                                   \
	static enum err x##_check(struct slice body, struct arena *arena, \
				  struct command_holders *none)           \
	{                                                                 \
		struct mailgroup_##x command;                             \
                                                                          \
		(void)none;                                               \
		return mailgroup_##x##_decode(body, arena, &command);     \
	}

static enum err events_check(struct slice body, struct arena *arena unused_arg,
			     struct command_holders *none unused_arg)
{
	struct events_command command;

	return events_command_decode(body, &command);
}

/* Of those that bring bodies. */
#define CHECK_DEFINE_BODIES(x)                                                \
	static enum err x##_check(struct slice body, struct arena *arena,     \
				  struct command_holders *holders_r)          \
	{                                                                     \
		struct mailgroup_##x command;                                 \
		enum err err = mailgroup_##x##_decode(body, arena, &command); \
                                                                              \
		if (err == ERR_NONE)                                          \
			mailgroup_give_holders(&command.holders, holders_r);  \
		return err;                                                   \
	}

/* With a set to be freed. */
#define CHECK_DEFINE_UIDS(x)                                                  \
	static enum err x##_check(struct slice body, struct arena *arena,     \
				  struct command_holders *none)               \
	{                                                                     \
		struct mailgroup_##x command;                                 \
		enum err err = mailgroup_##x##_decode(body, arena, &command); \
                                                                              \
		(void)none;                                                   \
		uidset_fini(&command.uids);                                   \
		return err;                                                   \
	}

CHECK_DEFINE_BODIES(append)
CHECK_DEFINE_BODIES(deliver)
CHECK_DEFINE_UIDS(store)
CHECK_DEFINE_UIDS(expunge)
CHECK_DEFINE_UIDS(copy)
CHECK_DEFINE_UIDS(copy_stage)
CHECK_DEFINE(copy_reveal)
CHECK_DEFINE(copy_drop)
CHECK_DEFINE(seal)
CHECK_DEFINE(purge)
CHECK_DEFINE(restore)
CHECK_DEFINE(reroot)
CHECK_DEFINE(share_seen)
CHECK_DEFINE(structures)
CHECK_DEFINE(recent)
CHECK_DEFINE(index_bodies)
CHECK_DEFINE_UIDS(claim)
CHECK_DEFINE(claim_end)
CHECK_DEFINE_BODIES(append_stage)
CHECK_DEFINE_BODIES(adopt_add)
CHECK_DEFINE(adopt_sync)
CHECK_DEFINE(adopt_mark)
CHECK_DEFINE(move_step)
CHECK_DEFINE(read_usage)
CHECK_DEFINE_BODIES(resource_put)
CHECK_DEFINE(resource_delete)
CHECK_DEFINE(resource_copy)
CHECK_DEFINE(outbox)
CHECK_DEFINE(records)
CHECK_DEFINE(index_emails)
CHECK_DEFINE_BODIES(upload)
CHECK_DEFINE_BODIES(submit)
CHECK_DEFINE(emails_step)
CHECK_DEFINE(object_prepare)
CHECK_DEFINE(object_reserve)
CHECK_DEFINE(object_place)
CHECK_DEFINE(object_forget)
CHECK_DEFINE_BODIES(object_recall)
#define add_emails_check emails_add_check
#define edit_emails_check emails_edit_check
#define filter_check mailgroup_filter_check
#define move_rows_check mailgroup_move_rows_check
#define replace_check mailgroup_replace_check
#define stores_check mailgroup_stores_check

static enum err deliver_window_check(struct slice body, struct arena *arena,
				     struct command_holders *holders_r)
{
	struct mailgroup_deliver_window command;
	enum err err = mailgroup_deliver_window_decode(body, arena, &command);

	if (err == ERR_NONE)
		mailgroup_give_holders(&command.deliver.holders, holders_r);
	return err;
}

static enum err expunge_keep_check(struct slice body, struct arena *arena,
				   struct command_holders *none unused_arg)
{
	struct mailgroup_expunge_keep command;
	enum err err = mailgroup_expunge_keep_decode(body, arena, &command);

	uidset_fini(&command.expunge.uids);
	return err;
}

static enum err expunge_by_check(struct slice body, struct arena *arena,
				 struct command_holders *none unused_arg)
{
	struct mailgroup_expunge_by command;
	enum err err = mailgroup_expunge_by_decode(body, arena, &command);

	uidset_fini(&command.keep.expunge.uids);
	return err;
}

static enum err append_bodies(struct slice body, struct arena *arena,
			      void (*each)(void *arg, const struct sha256 *),
			      void *arg)
{
	struct mailgroup_append command;
	enum err err = mailgroup_append_decode(body, arena, &command);

	for (size_t i = 0; err == ERR_NONE && i < command.count; i++)
		each(arg, &command.messages[i].hash);
	return err;
}

static enum err
append_stage_bodies(struct slice body, struct arena *arena,
		    void (*each)(void *arg, const struct sha256 *), void *arg)
{
	struct mailgroup_append_stage command;
	enum err err = mailgroup_append_stage_decode(body, arena, &command);

	for (size_t i = 0; err == ERR_NONE && i < command.count; i++)
		each(arg, &command.messages[i].hash);
	return err;
}

static enum err adopt_add_bodies(struct slice body, struct arena *arena,
				 void (*each)(void *arg, const struct sha256 *),
				 void *arg)
{
	struct mailgroup_adopt_add command;
	enum err err = mailgroup_adopt_add_decode(body, arena, &command);

	for (size_t i = 0; err == ERR_NONE && i < command.count; i++)
		each(arg, &command.messages[i].message.hash);
	return err;
}

static enum err deliver_bodies(struct slice body, struct arena *arena,
			       void (*each)(void *arg, const struct sha256 *),
			       void *arg)
{
	struct mailgroup_deliver command;
	enum err err = mailgroup_deliver_decode(body, arena, &command);

	if (err == ERR_NONE)
		each(arg, &command.hash);
	return err;
}

static enum err
deliver_window_bodies(struct slice body, struct arena *arena,
		      void (*each)(void *arg, const struct sha256 *), void *arg)
{
	struct mailgroup_deliver_window command;
	enum err err = mailgroup_deliver_window_decode(body, arena, &command);

	if (err == ERR_NONE)
		each(arg, &command.deliver.hash);
	return err;
}

static enum err no_bodies(struct slice body unused_arg,
			  struct arena *arena unused_arg,
			  void (*each)(void *arg, const struct sha256 *)
				  unused_arg,
			  void *arg unused_arg)
{
	return ERR_NONE;
}

static const struct {
	const char *name;
	uint32_t level;
	enum err (*check)(struct slice body, struct arena *arena,
			  struct command_holders *holders_r);
	enum err (*bodies)(struct slice body, struct arena *arena,
			   void (*each)(void *arg, const struct sha256 *),
			   void *arg);
} kinds[] = {
#define X(kind, number, level, space, x, describe, bodies) \
	{ #kind, level, x##_check, bodies },
	MAILGROUP_COMMAND_LIST(X)
#undef X
};

/* These expand to chains such as `a == b && b + 1 == c && c + 1 == d`. */
#define NUMBER_LINK(kind, number, ...) (number) && (number) + 1 ==
#define LEVEL_LINK(kind, number, level, ...) (level) && (level) <=
/* clang-format off */
_Static_assert(COMMAND_FSM_FIRST + 64 ==
	       MAILGROUP_COMMAND_LIST(NUMBER_LINK) MAILGROUP_COMMAND_END,
	       "command numbers are consecutive");
_Static_assert(0 <= MAILGROUP_COMMAND_LIST(LEVEL_LINK) INT32_MAX,
	       "a later command does not have a lower feature level");
/* clang-format on */

static bool is_kind(uint16_t kind)
{
	return kind >= MAILGROUP_APPEND && kind < MAILGROUP_COMMAND_END;
}

enum err mailgroup_command_check(uint16_t kind, uint8_t version,
				 struct slice body,
				 struct command_holders *holders_r)
{
	struct arena arena = { 0 };
	enum err err;

	if (!is_kind(kind) || version != MAILGROUP_COMMAND_VERSION)
		return ERR_VERSION;
	if (body.len > COMMAND_MAX)
		return ERR_LIMIT;
	err = kinds[kind - MAILGROUP_APPEND].check(body, &arena, holders_r);
	arena_fini(&arena);
	return err;
}

uint32_t mailgroup_command_level(uint16_t kind)
{
	return is_kind(kind) ? kinds[kind - MAILGROUP_APPEND].level
			     : UINT32_MAX;
}

const char *mailgroup_command_name(uint16_t kind)
{
	return is_kind(kind) ? kinds[kind - MAILGROUP_APPEND].name : NULL;
}

enum err mailgroup_command_bodies(uint16_t kind, struct slice body,
				  void (*each)(void *arg,
					       const struct sha256 *),
				  void *arg)
{
	struct arena arena = { 0 };
	enum err err = ERR_NONE;

	if (is_kind(kind))
		err = kinds[kind - MAILGROUP_APPEND].bodies(body, &arena, each,
							    arg);
	arena_fini(&arena);
	return err;
}

/*
 * The layouts of the commands in emails_command.h.
 */
#include "cluster/mailgroup/emails/emails_command.h"

#include "base/panic.h"
#include "cluster/mailgroup/emails/emails_keywords.h"
#include "cluster/mailgroup/emails/emails_thin.h"
#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_row.h"

/* ---- INDEX_EMAILS ---- */

static void note_fields(struct codec *codec, struct emails_note *note)
{
	unsigned kind = note->kind;

	codec_choice(codec, &kind, EMAILS_NOTE_FOLDER, EMAILS_NOTE_JOIN);
	note->kind = (enum emails_note_kind)kind;
	mailgroup_mailbox_field(codec, &note->copy.mailbox);
	switch (note->kind) {
	case EMAILS_NOTE_FOLDER:
		codec_u64(codec, &note->digest);
		codec_u8(codec, &note->traits);
		break;
	case EMAILS_NOTE_COPY:
	case EMAILS_NOTE_COMMON_COPY:
		codec_var32(codec, &note->copy.uid);
		codec_bool(codec, &note->copy.deleted);
		emails_keywords_field(codec, &note->copy.keywords);
		codec_hash(codec, &note->body.hash);
		codec_var64(codec, &note->body.size);
		codec_signed(codec, &note->body.date_s);
		emails_links_field(codec, &note->body.links);
		if (note->kind == EMAILS_NOTE_COMMON_COPY)
			codec_var64(codec, &note->copy.modseq);
		break;
	case EMAILS_NOTE_JOIN:
		codec_u64(codec, &note->join.common);
		codec_u64(codec, &note->join.folders);
		codec_u64(codec, &note->join.epoch);
		codec_var64(codec, &note->join.replaces);
		codec_bytes(codec, &note->join.user, EMAILS_USER_MAX);
		if (note->join.common < EMAILS_COMMON_FIRST)
			codec_fail(codec, ERR_INVALID);
		break;
	case EMAILS_NOTE_GONE:
		codec_var32(codec, &note->copy.uid);
		break;
	case EMAILS_NOTE_PROGRESS:
		emails_progress_fields(codec, &note->progress);
		break;
	case EMAILS_NOTE_LINKS:
		codec_hash(codec, &note->body.hash);
		emails_links_field(codec, &note->body.links);
		break;
	case EMAILS_NOTE_MENDED:
		codec_bytes(codec, &note->after,
			    sizeof(int64_t) + EMAIL_ID_SIZE);
		break;
	}
}

void emails_note_add(const struct emails_note *note, struct buf *notes)
{
	struct emails_note fields = *note;
	struct codec codec = codec_encoder(notes, COMMAND_MAX);

	note_fields(&codec, &fields);
	MUST(codec_end(&codec) == ERR_NONE);
}

bool emails_note_next(struct slice *notes, struct emails_note *note_r)
{
	struct codec codec = codec_decoder(*notes, NULL);

	memset(note_r, 0, sizeof(*note_r));
	note_fields(&codec, note_r);
	if (codec.err || !unpack_ok(&codec.in))
		return false;
	*notes = codec.in.rest;
	return true;
}

static void index_emails_fields(struct codec *codec,
				struct mailgroup_index_emails *command)
{
	struct emails_note note;
	struct slice rest;
	size_t count = 0;

	emails_key_fields(codec, &command->key);
	mailgroup_mailbox_field(codec, &command->anchor);
	codec_var64(codec, &command->version);
	codec_u64(codec, &command->epoch);
	codec_bytes(codec, &command->notes, COMMAND_MAX);
	codec_bool(codec, &command->complete);
	if (emails_is_common(command->key)) {
		codec_var64(codec, &command->reader);
		if (command->version == 0)
			codec_fail(codec, ERR_INVALID);
	}
	if (codec_decodes(codec) ? codec->in.rest.len > 0
				 : command->modseq != 0) {
		codec_var64(codec, &command->modseq);
		if (command->modseq == 0 || command->version == 0 ||
		    command->complete)
			codec_fail(codec, ERR_INVALID);
	}
	for (rest = command->notes; emails_note_next(&rest, &note);)
		count++;
	if (rest.len > 0)
		codec_fail(codec, ERR_SYNTAX);
	if (count > MAILGROUP_ROWS_MAX)
		codec_fail(codec, ERR_LIMIT);
}

MAILGROUP_CODEC_DEFINE(index_emails)

/* ---- EDIT_EMAILS ---- */

static void ids_fields(struct codec *codec, struct emails_ids *list)
{
	MAILGROUP_ARRAY_FIELDS(codec, uint64_t, list->ids, list->count,
			       EMAILS_EDIT_MAILBOXES_MAX,
			       mailgroup_mailbox_field);
	for (size_t i = 1; !codec->err && i < list->count; i++)
		if (list->ids[i - 1] >= list->ids[i])
			codec_fail(codec, ERR_INVALID);
}

static void edit_fields(struct codec *codec, struct emails_edit *edit)
{
	unsigned kind = edit->kind;

	codec_choice(codec, &kind, EMAILS_CREATE, EMAILS_DESTROY);
	edit->kind = (enum emails_edit_kind)kind;
	if (edit->kind == EMAILS_CREATE) {
		mailgroup_message_fields(codec, &edit->message);
		emails_links_field(codec, &edit->links);
	} else {
		emails_id_field(codec, &edit->id);
	}
	if (edit->kind == EMAILS_DESTROY)
		return;
	codec_bool(codec, &edit->replaces_keywords);
	emails_keywords_field(codec, &edit->set);
	emails_keywords_field(codec, &edit->clear);
	codec_bool(codec, &edit->replaces_mailboxes);
	ids_fields(codec, &edit->add);
	ids_fields(codec, &edit->remove);
}

static bool creates(const struct mailgroup_edit_emails *command)
{
	for (size_t i = 0; i < command->count; i++)
		if (command->edits[i].kind == EMAILS_CREATE)
			return true;
	return false;
}

static void edit_emails_fields(struct codec *codec,
			       struct mailgroup_edit_emails *command)
{
	emails_key_fields(codec, &command->key);
	codec_u64(codec, &command->epoch);
	codec_bool(codec, &command->conditional);
	codec_var64(codec, &command->state);
	codec_var64(codec, &command->quota_octets);
	codec_var64(codec, &command->quota_messages);
	codec_var64(codec, &command->keep_ms);
	MAILGROUP_ARRAY_FIELDS(codec, struct emails_edit, command->edits,
			       command->count, EMAILS_EDITS_MAX, edit_fields);
	if (!codec->err && creates(command))
		mailgroup_holders_fields(codec, &command->holders);
	mailgroup_deleter_field(codec, &command->deleter);
	codec_added_flag(codec, &command->bounded);
}

MAILGROUP_CODEC_DEFINE(edit_emails)

enum err emails_edit_check(struct slice body, struct arena *arena,
			   struct command_holders *none unused_arg)
{
	struct mailgroup_edit_emails command;
	enum err err = mailgroup_edit_emails_decode(body, arena, &command);

	return !err && creates(&command) ? ERR_INVALID : err;
}

enum err emails_add_check(struct slice body, struct arena *arena,
			  struct command_holders *holders_r)
{
	struct mailgroup_edit_emails command;
	enum err err = mailgroup_edit_emails_decode(body, arena, &command);

	if (err || !creates(&command))
		return err ? err : ERR_INVALID;
	mailgroup_give_holders(&command.holders, holders_r);
	return ERR_NONE;
}

enum err emails_add_bodies(struct slice body, struct arena *arena,
			   emails_each_body *each, void *arg)
{
	struct mailgroup_edit_emails command;
	enum err err = mailgroup_edit_emails_decode(body, arena, &command);

	for (size_t i = 0; !err && i < command.count; i++)
		if (command.edits[i].kind == EMAILS_CREATE)
			each(arg, &command.edits[i].message.hash);
	return err;
}

/* An outcome has a thread or the three numbers for the log: 28 bytes. */
static void outcome_fields(struct codec *codec, struct emails_outcome *outcome)
{
	uint8_t err = (uint8_t)outcome->err;

	codec_u8(codec, &err);
	outcome->err = (enum err)err;
	codec_bool(codec, &outcome->altered);
	codec_var64(codec, &outcome->thread);
	codec_var64(codec, &outcome->left);
	codec_var32(codec, &outcome->left_uid);
	codec_var64(codec, &outcome->entered);
}

static void
edit_emails_result_fields(struct codec *codec,
			  struct mailgroup_edit_emails_result *result)
{
	uint64_t count = result->count;

	codec_bool(codec, &result->mismatch);
	codec_var64(codec, &result->old_state);
	emails_header_fields(codec, &result->header);
	codec_var(codec, &count, EMAILS_EDITS_MAX);
	result->count = (size_t)count;
	for (size_t i = 0; i < result->count && !codec->err; i++)
		outcome_fields(codec, &result->outcomes[i]);
}

MAILGROUP_RESULT_DEFINE(edit_emails)

/* ---- UPLOAD ---- */

static void upload_fields(struct codec *codec, struct mailgroup_upload *command)
{
	codec_var64(codec, &command->user);
	codec_var64(codec, &command->quota);
	mailgroup_holders_fields(codec, &command->holders);
	codec_hash(codec, &command->hash);
	codec_var(codec, &command->size, MAILGROUP_SIZE_MAX);
	if (command->user == 0)
		codec_fail(codec, ERR_INVALID);
}

MAILGROUP_CODEC_DEFINE(upload)

enum err emails_upload_bodies(struct slice body, struct arena *arena,
			      emails_each_body *each, void *arg)
{
	struct mailgroup_upload command;
	enum err err = mailgroup_upload_decode(body, arena, &command);

	if (!err)
		each(arg, &command.hash);
	return err;
}

/* ---- SUBMIT ---- */

static void submit_fields(struct codec *codec, struct mailgroup_submit *command)
{
	emails_key_fields(codec, &command->key);
	outbox_owner_fields(codec, &command->owner);
	mailgroup_holders_fields(codec, &command->holders);
	codec_hash(codec, &command->hash);
	codec_var(codec, &command->size, MAILGROUP_SIZE_MAX);
	outbox_address_field(codec, &command->sender);
	MAILGROUP_ARRAY_FIELDS(codec, struct slice, command->recipients,
			       command->count, EMAILS_RECIPIENTS_MAX,
			       outbox_address_field);
	codec_bytes(codec, &command->record, EMAILS_SUBMISSION_MAX);
	if (command->count == 0)
		codec_fail(codec, ERR_INVALID);
}

MAILGROUP_CODEC_DEFINE(submit)

enum err emails_submit_bodies(struct slice body, struct arena *arena,
			      emails_each_body *each, void *arg)
{
	struct mailgroup_submit command;
	enum err err = mailgroup_submit_decode(body, arena, &command);

	if (!err)
		each(arg, &command.hash);
	return err;
}

static void submit_result_fields(struct codec *codec,
				 struct mailgroup_submit_result *result)
{
	codec_var64(codec, &result->number);
	emails_header_fields(codec, &result->header);
}

MAILGROUP_RESULT_DEFINE(submit)

/* ---- EMAILS_STEP ---- */

#define PIECE_KEY_MAX 64 /* bytes; the longest key has 37 */

void emails_piece_fields(struct codec *codec, struct emails_piece *piece)
{
	codec_bytes(codec, &piece->key, PIECE_KEY_MAX);
	codec_bool(codec, &piece->continues);
	codec_bytes(codec, &piece->value, COMMAND_MAX);
	if (piece->key.len == 0)
		codec_fail(codec, ERR_INVALID);
}

static void check_rows(struct codec *codec, struct slice rows)
{
	struct codec in = codec_decoder(rows, NULL);
	struct emails_piece piece = { .continues = false };
	size_t count = 0;

	for (; in.in.rest.len > 0 && !in.err && unpack_ok(&in.in); count++)
		emails_piece_fields(&in, &piece);
	codec_fail(codec, codec_end(&in));
	if (count > MAILGROUP_ROWS_MAX)
		codec_fail(codec, ERR_LIMIT);
}

static void emails_step_fields(struct codec *codec,
			       struct mailgroup_emails_step *command)
{
	unsigned action = command->action;

	codec_choice(codec, &action, EMAILS_DROP, EMAILS_SEAL);
	command->action = (enum emails_action)action;
	if (action == EMAILS_EXPECT || action == EMAILS_RECEIVED)
		mailgroup_mailbox_field(codec, &command->key.root);
	else if (action != EMAILS_EXPIRE && action != EMAILS_SEAL)
		emails_key_fields(codec, &command->key);
	codec_var64(codec, &command->anchor);
	codec_var64(codec, &command->number);
	codec_var64(codec, &command->token);
	if (action == EMAILS_SEAL && command->anchor == 0)
		codec_fail(codec, ERR_INVALID);
	codec_bytes(codec, &command->rows, COMMAND_MAX);
	check_rows(codec, command->rows);
}

MAILGROUP_CODEC_DEFINE(emails_step)

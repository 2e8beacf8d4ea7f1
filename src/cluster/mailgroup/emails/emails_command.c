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
	note->kind = codec_enum(codec, note->kind, EMAILS_NOTE_FOLDER,
				EMAILS_NOTE_JOIN);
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

void mailgroup_index_emails_fields(struct codec *codec,
				   struct mailgroup_index_emails *command)
{
	struct emails_note note;
	struct slice rest;
	size_t count = 0;

	emails_key_fields(codec, &command->key);
	mailgroup_mailbox_field(codec, &command->anchor);
	codec_var64(shown_as(codec, "index_version"), &command->version);
	codec_u64(codec, &command->epoch);
	codec_bytes(codec, &command->notes, COMMAND_MAX);
	codec_bool(codec, &command->complete);
	if (emails_is_common(command->key)) {
		codec_var64(codec, &command->reader);
		if (command->version == 0)
			codec_fail(codec, ERR_INVALID);
	}
	if (codec_has_more(codec, command->modseq != 0)) {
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
	codec_show_number(codec, "changes", count);
	codec_show_flag(codec, "complete", command->complete);
}

/* ---- EDIT_EMAILS ---- */

static void ids_fields(struct codec *codec, struct emails_ids *list)
{
	CODEC_ARRAY(codec, uint64_t, list->ids, list->count,
		    EMAILS_EDIT_MAILBOXES_MAX, mailgroup_mailbox_field);
	for (size_t i = 1; !codec->err && i < list->count; i++)
		if (list->ids[i - 1] >= list->ids[i])
			codec_fail(codec, ERR_INVALID);
}

static void edit_fields(struct codec *codec, struct emails_edit *edit)
{
	edit->kind =
		codec_enum(codec, edit->kind, EMAILS_CREATE, EMAILS_DESTROY);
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

static size_t count_edits(const struct mailgroup_edit_emails *command,
			  enum emails_edit_kind kind)
{
	size_t count = 0;

	for (size_t i = 0; i < command->count; i++)
		count += command->edits[i].kind == kind;
	return count;
}

void mailgroup_edit_emails_fields(struct codec *codec,
				  struct mailgroup_edit_emails *command)
{
	emails_key_fields(codec, &command->key);
	codec_u64(codec, &command->epoch);
	codec_bool(codec, &command->conditional);
	codec_var64(codec, &command->state);
	codec_var64(codec, &command->quota_octets);
	codec_var64(codec, &command->quota_messages);
	codec_var64(codec, &command->keep_ms);
	CODEC_ARRAY(codec, struct emails_edit, command->edits, command->count,
		    EMAILS_EDITS_MAX, edit_fields);
	if (!codec->err && count_edits(command, EMAILS_CREATE) > 0)
		mailgroup_holders_fields(codec, &command->holders);
	mailgroup_deleter_field(codec, &command->deleter);
	codec_added_flag(codec, &command->bounded);
	if (!codec->json)
		return;
	json_number(codec->json, "create", count_edits(command, EMAILS_CREATE));
	json_number(codec->json, "update", count_edits(command, EMAILS_UPDATE));
	json_number(codec->json, "destroy",
		    count_edits(command, EMAILS_DESTROY));
}

void mailgroup_edit_emails_bodies(const struct mailgroup_edit_emails *command,
				  struct mailgroup_brought *brought)
{
	for (size_t i = 0; i < command->count; i++)
		if (command->edits[i].kind == EMAILS_CREATE)
			mailgroup_bring(brought, &command->holders,
					&command->edits[i].message.hash);
}

/* An outcome has a thread or the three numbers for the log: 28 bytes. */
static void outcome_fields(struct codec *codec, struct emails_outcome *outcome)
{
	outcome->err = codec_enum(codec, outcome->err, 0, UINT8_MAX);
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
	codec_bool(codec, &result->mismatch);
	codec_var64(codec, &result->old_state);
	emails_header_fields(codec, &result->header);
	result->count = codec_count(codec, result->count, EMAILS_EDITS_MAX);
	for (size_t i = 0; i < result->count && !codec->err; i++)
		outcome_fields(codec, &result->outcomes[i]);
}

COMMAND_RESULT_DEFINE(mailgroup_edit_emails, edit_emails_result_fields)

/* ---- UPLOAD ---- */

void mailgroup_upload_fields(struct codec *codec,
			     struct mailgroup_upload *command)
{
	codec_var64(shown_as(codec, "user"), &command->user);
	codec_var64(codec, &command->quota);
	mailgroup_holders_fields(codec, &command->holders);
	codec_hash(shown_as(codec, "hash"), &command->hash);
	codec_var(shown_as(codec, "size"), &command->size, MAILGROUP_SIZE_MAX);
	if (command->user == 0)
		codec_fail(codec, ERR_INVALID);
}

void mailgroup_upload_bodies(const struct mailgroup_upload *command,
			     struct mailgroup_brought *brought)
{
	mailgroup_bring(brought, &command->holders, &command->hash);
}

/* ---- SUBMIT ---- */

void mailgroup_submit_fields(struct codec *codec,
			     struct mailgroup_submit *command)
{
	emails_key_fields(codec, &command->key);
	outbox_owner_fields(codec, &command->owner);
	mailgroup_holders_fields(codec, &command->holders);
	codec_hash(shown_as(codec, "hash"), &command->hash);
	codec_var(shown_as(codec, "size"), &command->size, MAILGROUP_SIZE_MAX);
	outbox_address_field(codec, &command->sender);
	CODEC_ARRAY(codec, struct slice, command->recipients, command->count,
		    EMAILS_RECIPIENTS_MAX, outbox_address_field);
	codec_bytes(codec, &command->record, EMAILS_SUBMISSION_MAX);
	if (command->count == 0)
		codec_fail(codec, ERR_INVALID);
	codec_show_number(codec, "recipients", command->count);
}

void mailgroup_submit_bodies(const struct mailgroup_submit *command,
			     struct mailgroup_brought *brought)
{
	mailgroup_bring(brought, &command->holders, &command->hash);
}

static void submit_result_fields(struct codec *codec,
				 struct mailgroup_submit_result *result)
{
	codec_var64(codec, &result->number);
	emails_header_fields(codec, &result->header);
}

COMMAND_RESULT_DEFINE(mailgroup_submit, submit_result_fields)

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

void mailgroup_emails_step_fields(struct codec *codec,
				  struct mailgroup_emails_step *command)
{
	static const char *const actions[] = {
		[EMAILS_DROP] = "drop",       [EMAILS_EXPIRE] = "expire",
		[EMAILS_FORGET] = "forget",   [EMAILS_EXPECT] = "expect",
		[EMAILS_RECEIVE] = "receive", [EMAILS_RECEIVED] = "received",
		[EMAILS_SEAL] = "seal",
	};

	command->action =
		codec_enum(codec, command->action, EMAILS_DROP, EMAILS_SEAL);
	codec_show_word(codec, "action", actions, command->action);
	if (codec->json) {
		codec_show_number(codec, "root", command->key.root);
		codec_show_number(codec, "reader", command->key.reader);
	} else if (command->action == EMAILS_EXPECT ||
		   command->action == EMAILS_RECEIVED) {
		mailgroup_mailbox_field(codec, &command->key.root);
	} else if (command->action != EMAILS_EXPIRE &&
		   command->action != EMAILS_SEAL) {
		emails_key_fields(codec, &command->key);
	}
	codec_var64(shown_as(codec, "mailbox"), &command->anchor);
	codec_var64(shown_as(codec, "number"), &command->number);
	codec_var64(codec, &command->token);
	if (command->action == EMAILS_SEAL && command->anchor == 0)
		codec_fail(codec, ERR_INVALID);
	codec_bytes(codec, &command->rows, COMMAND_MAX);
	check_rows(codec, command->rows);
}

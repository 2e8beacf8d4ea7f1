/*
 * The fields of a mail group's commands as JSON.
 */
#include "base/text/base64.h"
#include "base/text/json.h"
#include "cluster/mailgroup/emails/emails_command.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_replace.h"
#include "cluster/mailgroup/mailgroup_stores.h"
#include "cluster/plan/describe/describe_adopt.h"
#include "cluster/plan/describe/describe_dav.h"
#include "cluster/plan/describe/describe_fields.h"
#include "cluster/plan/describe/describe_filter.h"
#include "cluster/plan/describe/describe_objects.h"

/* ---- values ---- */

static void put_uids(struct buf *out, const char *name,
		     const struct uidset *uids)
{
	struct buf text = { 0 };

	uidset_format(uids, &text);
	json_text(out, name, buf_slice(&text));
	buf_fini(&text);
}

static void put_hash(struct buf *out, const char *name,
		     const struct sha256 *hash)
{
	struct buf text = { 0 };

	hex_encode(slice_of(hash->octets, SHA256_SIZE), &text);
	json_text(out, name, buf_slice(&text));
	buf_fini(&text);
}

static void put_flags(struct buf *out, uint8_t flags)
{
	static const char *const names[] = { "\\Seen", "\\Answered",
					     "\\Flagged", "\\Deleted",
					     "\\Draft" };

	json_array_begin(out, "flags");
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (flags >> i & 1)
			json_text(out, NULL, slice_str(names[i]));
	json_array_end(out);
}

static void put_keywords(struct buf *out,
			 const struct mailgroup_keyword_list *keywords)
{
	json_array_begin(out, "keywords");
	for (size_t i = 0; i < keywords->count; i++)
		json_text(out, NULL, keywords->names[i]);
	json_array_end(out);
}

static void put_body(struct buf *out, const struct sha256 *hash, uint64_t size)
{
	put_hash(out, "hash", hash);
	json_number(out, "size", size);
}

static void put_copy(struct buf *out, const struct op_id *copy)
{
	json_object_begin(out, "copy");
	json_number(out, "slot", copy->slot);
	json_number(out, "turn", copy->turn);
	json_object_end(out);
}

/* ---- commands ---- */

static enum err append(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_append command;
	enum err err = mailgroup_append_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "mailbox", command.target.mailbox);
	json_array_begin(out, "messages");
	for (size_t i = 0; i < command.count; i++) {
		const struct mailgroup_message *message = &command.messages[i];

		json_object_begin(out, NULL);
		put_body(out, &message->hash, message->size);
		put_flags(out, message->flags);
		put_keywords(out, &message->keywords);
		json_object_end(out);
	}
	json_array_end(out);
	return ERR_NONE;
}

static void put_deliver(struct buf *out,
			const struct mailgroup_deliver *command)
{
	json_array_begin(out, "messages");
	json_object_begin(out, NULL);
	put_body(out, &command->hash, command->size);
	json_object_end(out);
	json_array_end(out);
	json_array_begin(out, "deliveries");
	for (size_t i = 0; i < command->count; i++) {
		const struct mailgroup_delivery *to = &command->deliveries[i];

		json_object_begin(out, NULL);
		json_number(out, "mailbox", to->target.mailbox);
		put_hash(out, "key", &to->key);
		json_object_end(out);
	}
	json_array_end(out);
}

static enum err deliver(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_deliver command;
	enum err err = mailgroup_deliver_decode(body, arena, &command);

	if (!err)
		put_deliver(out, &command);
	return err;
}

static enum err deliver_window(struct slice body, struct arena *arena,
			       struct buf *out)
{
	struct mailgroup_deliver_window command;
	enum err err = mailgroup_deliver_window_decode(body, arena, &command);

	if (err)
		return err;
	put_deliver(out, &command.deliver);
	json_number(out, "window_ms", command.window_ms);
	return ERR_NONE;
}

static const char *mode_name(enum mailgroup_store_mode mode)
{
	switch (mode) {
	case MAILGROUP_STORE_REPLACE:
		return "replace";
	case MAILGROUP_STORE_ADD:
		return "add";
	case MAILGROUP_STORE_REMOVE:
		return "remove";
	}
	return "?";
}

static enum err store(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_store command = { 0 };
	enum err err = mailgroup_store_decode(body, arena, &command);

	if (!err) {
		json_number(out, "mailbox", command.mailbox);
		put_uids(out, "uids", &command.uids);
		json_text(out, "mode", slice_str(mode_name(command.mode)));
		put_flags(out, command.flags);
		put_keywords(out, &command.keywords);
	}
	if (!err && command.conditional)
		json_number(out, "unchangedsince", command.unchangedsince);
	uidset_fini(&command.uids);
	return err;
}

static enum err stores(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_stores command;
	enum err err = mailgroup_stores_decode(body, arena, &command);

	if (err)
		return err;
	json_array_begin(out, "stores");
	for (size_t i = 0; !err && i < command.count; i++) {
		json_object_begin(out, NULL);
		err = store(command.bodies[i], arena, out);
		json_object_end(out);
	}
	json_array_end(out);
	return err;
}

static void put_expunge(struct buf *out,
			const struct mailgroup_expunge *command)
{
	json_number(out, "mailbox", command->mailbox);
	put_uids(out, "uids", &command->uids);
	json_flag(out, "only_deleted", command->only_deleted);
}

static enum err expunge(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_expunge command = { 0 };
	enum err err = mailgroup_expunge_decode(body, arena, &command);

	if (!err)
		put_expunge(out, &command);
	uidset_fini(&command.uids);
	return err;
}

static enum err expunge_keep(struct slice body, struct arena *arena,
			     struct buf *out)
{
	struct mailgroup_expunge_keep command;
	enum err err = mailgroup_expunge_keep_decode(body, arena, &command);

	if (!err)
		put_expunge(out, &command.expunge);
	uidset_fini(&command.expunge.uids);
	return err;
}

static enum err expunge_by(struct slice body, struct arena *arena,
			   struct buf *out)
{
	struct mailgroup_expunge_by command;
	enum err err = mailgroup_expunge_by_decode(body, arena, &command);

	if (!err) {
		put_expunge(out, &command.keep.expunge);
		json_number(out, "cause", command.cause);
		json_number(out, "keep_ms", command.keep.keep_ms);
	}
	uidset_fini(&command.keep.expunge.uids);
	return err;
}

static enum err replace(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_replace command;
	enum err err = mailgroup_replace_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "mailbox", command.source);
	json_number(out, "uid", command.uid);
	json_number(out, "target", command.append.target.mailbox);
	return ERR_NONE;
}

static enum err copy(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_copy command = { 0 };
	enum err err = mailgroup_copy_decode(body, arena, &command);

	if (!err) {
		json_number(out, "mailbox", command.source);
		json_number(out, "target", command.target.mailbox);
		put_uids(out, "uids", &command.uids);
		json_flag(out, "move", command.move);
	}
	uidset_fini(&command.uids);
	return err;
}

static enum err copy_stage(struct slice body, struct arena *arena,
			   struct buf *out)
{
	struct mailgroup_copy_stage command = { 0 };
	enum err err = mailgroup_copy_stage_decode(body, arena, &command);

	if (!err) {
		json_number(out, "mailbox", command.source);
		json_number(out, "target", command.target.mailbox);
		put_uids(out, "uids", &command.uids);
		put_copy(out, &command.copy);
	}
	uidset_fini(&command.uids);
	return err;
}

static enum err copy_reveal(struct slice body, struct arena *arena,
			    struct buf *out)
{
	struct mailgroup_copy_reveal command;
	enum err err = mailgroup_copy_reveal_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "target", command.target.mailbox);
	put_copy(out, &command.copy);
	return ERR_NONE;
}

static enum err copy_drop(struct slice body, struct arena *arena,
			  struct buf *out)
{
	struct mailgroup_copy_drop command;
	enum err err = mailgroup_copy_drop_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "target", command.mailbox);
	put_copy(out, &command.copy);
	return ERR_NONE;
}

static enum err claim(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_claim command = { 0 };
	enum err err = mailgroup_claim_decode(body, arena, &command);

	if (!err) {
		json_number(out, "mailbox", command.source);
		json_number(out, "target", command.target.mailbox);
		json_number(out, "target_group", command.group);
		put_uids(out, "uids", &command.uids);
	}
	uidset_fini(&command.uids);
	return err;
}

static enum err claim_end(struct slice body, struct arena *arena,
			  struct buf *out)
{
	struct mailgroup_claim_end command;
	enum err err = mailgroup_claim_end_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "target_group", command.group);
	json_object_begin(out, "claim");
	json_number(out, "slot", command.slot);
	json_number(out, "turn", command.turn);
	json_object_end(out);
	json_text(out, "refusal", slice_str(err_name(command.refusal)));
	json_number(out, "first_uid", command.first_uid);
	return ERR_NONE;
}

static enum err seal(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_seal command;
	enum err err = mailgroup_seal_decode(body, arena, &command);

	if (!err)
		json_number(out, "mailbox", command.mailbox);
	return err;
}

static enum err purge(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_purge command;
	enum err err = mailgroup_purge_decode(body, arena, &command);

	if (!err)
		json_number(out, "mailbox", command.mailbox);
	return err;
}

static enum err reroot(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_reroot command;
	enum err err = mailgroup_reroot_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "root", command.root);
	json_array_begin(out, "mailboxes");
	for (size_t i = 0; i < command.count; i++)
		json_number(out, NULL, command.mailboxes[i]);
	json_array_end(out);
	return ERR_NONE;
}

static enum err share_seen(struct slice body, struct arena *arena,
			   struct buf *out)
{
	struct mailgroup_share_seen command;
	enum err err = mailgroup_share_seen_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "mailbox", command.mailbox);
	json_flag(out, "on", command.state.on);
	return ERR_NONE;
}

static enum err restore(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_restore command;
	enum err err = mailgroup_restore_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "source", command.source);
	json_number(out, "mailbox", command.target);
	return ERR_NONE;
}

static enum err move_step(struct slice body, struct arena *arena,
			  struct buf *out)
{
	static const char *const actions[] = { "open",  "reset",  "freeze",
					       "leave", "arrive", "cancel",
					       "clean" };
	struct mailgroup_move_step command;
	enum err err = mailgroup_move_step_decode(body, arena, &command);

	if (err)
		return err;
	json_text(out, "action", slice_str(actions[command.action - 1]));
	json_number(out, "intent", command.move);
	json_number(out, "attempt", command.attempt);
	return ERR_NONE;
}

static enum err move_rows(struct slice body, struct arena *arena,
			  struct buf *out)
{
	struct mailgroup_move_rows command;
	enum err err = mailgroup_move_rows_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "intent", command.move);
	json_number(out, "attempt", command.attempt);
	return ERR_NONE;
}

/* ---- email indexes ---- */

static void put_index(struct buf *out, struct emails_key key)
{
	json_number(out, "root", key.root);
	json_number(out, "reader", key.reader);
}

static enum err index_emails(struct slice body, struct arena *arena,
			     struct buf *out)
{
	struct mailgroup_index_emails command;
	enum err err = mailgroup_index_emails_decode(body, arena, &command);
	struct emails_note note;
	uint64_t notes = 0;

	if (err)
		return err;
	while (emails_note_next(&command.notes, &note))
		notes++;
	put_index(out, command.key);
	json_number(out, "index_version", command.version);
	json_number(out, "changes", notes);
	json_flag(out, "complete", command.complete);
	return ERR_NONE;
}

static enum err edit_emails(struct slice body, struct arena *arena,
			    struct buf *out)
{
	struct mailgroup_edit_emails command;
	enum err err = mailgroup_edit_emails_decode(body, arena, &command);
	uint64_t counts[EMAILS_DESTROY + 1] = { 0 };

	if (err)
		return err;
	for (size_t i = 0; i < command.count; i++)
		counts[command.edits[i].kind]++;
	put_index(out, command.key);
	json_number(out, "create", counts[EMAILS_CREATE]);
	json_number(out, "update", counts[EMAILS_UPDATE]);
	json_number(out, "destroy", counts[EMAILS_DESTROY]);
	return ERR_NONE;
}

static enum err upload(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_upload command;
	enum err err = mailgroup_upload_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "user", command.user);
	put_hash(out, "hash", &command.hash);
	json_number(out, "size", command.size);
	return ERR_NONE;
}

static enum err submit(struct slice body, struct arena *arena, struct buf *out)
{
	struct mailgroup_submit command;
	enum err err = mailgroup_submit_decode(body, arena, &command);

	if (err)
		return err;
	put_index(out, command.key);
	put_hash(out, "hash", &command.hash);
	json_number(out, "size", command.size);
	json_number(out, "recipients", command.count);
	return ERR_NONE;
}

static enum err emails_step(struct slice body, struct arena *arena,
			    struct buf *out)
{
	static const char *const actions[] = { "drop",   "expire",  "forget",
					       "expect", "receive", "received",
					       "seal" };
	struct mailgroup_emails_step command;
	enum err err = mailgroup_emails_step_decode(body, arena, &command);

	if (err)
		return err;
	json_text(out, "action", slice_str(actions[command.action - 1]));
	put_index(out, command.key);
	json_number(out, "mailbox", command.anchor);
	json_number(out, "number", command.number);
	return ERR_NONE;
}

#define ROW(kind, number, level, space, x, describe, ...) { number, describe },

const struct describe_row describe_mailgroup_rows[] = { MAILGROUP_COMMAND_LIST(
	ROW){ 0 } };

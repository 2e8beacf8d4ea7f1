/*
 * The outgoing queue (mailgroup_outbox.h). The rows of the table OUTBOX:
 *
 *   'B', first id  the entries of a submission that are left
 *   'D', due, id   the order of sending
 *   'E', id        an entry
 *   'F', user      as 'U', of the entries that are counted apart
 *   'N', 0         the last id, as a count of messages
 *   'Q', 'S'       see schedule/duty.c
 *   'T', 0         messages and bytes in all
 *   'U', user      the same of one user
 */
#include "cluster/mailgroup/mailgroup_outbox.h"

#include <inttypes.h>

#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/schedule/duty.h"
#include "raft/apply/findings.h"
#include "raft/apply/slots.h"

#define OWNER_NAME_MAX 512
#define DESCRIBED_MAX 10 /* recipients */

/* As good as due, but a long list does not hold up new mail, which has 0. */
#define LIST_DUE_MS 1

const char *outbox_kind_name(enum outbox_kind kind)
{
	static const char *const names[OUTBOX_KINDS] = {
		"redirect", "vacation",   "reject",     "notify",
		"bounce",   "invitation", "submission", "list"
	};

	return names[kind];
}

bool outbox_is_automatic(enum outbox_kind kind)
{
	return kind == OUTBOX_REDIRECT || kind == OUTBOX_VACATION ||
	       kind == OUTBOX_NOTICE || kind == OUTBOX_NOTIFY;
}

void outbox_describe_recipient(const struct outbox_mail *mail, struct buf *out)
{
	struct slice rest = mail->recipient;
	size_t count = 0;

	for (; rest.len > 0; count++) {
		struct slice address = slice_cut(&rest, 0);

		if (count < DESCRIBED_MAX)
			buf_printf(out, "%s%.*s", count > 0 ? ", " : "",
				   SLICE_FMT(address));
	}
	if (count > DESCRIBED_MAX)
		buf_printf(out, " and %zu more", count - DESCRIBED_MAX);
}

/* ---- layouts ---- */

static void list_field(struct codec *codec, struct slice *list)
{
	uint8_t before = 0;

	codec_bytes(codec, list, OUTBOX_LIST_BYTES_MAX);
	for (size_t i = 0; i < list->len && !codec->err; i++) {
		uint8_t c = list->data[i];

		if (c == 0 ? before == 0 : c < ' ' || c == 0x7f)
			codec_fail(codec, ERR_INVALID);
		before = c;
	}
	if (list->len == 0 || before != 0)
		codec_fail(codec, ERR_INVALID);
}

void outbox_address_field(struct codec *codec, struct slice *address)
{
	codec_bytes(codec, address, OUTBOX_ADDRESS_MAX);
	for (size_t i = 0; i < address->len && !codec->err; i++)
		if (address->data[i] < ' ' || address->data[i] == 0x7f)
			codec_fail(codec, ERR_INVALID);
}

void outbox_mail_fields(struct codec *codec, struct outbox_mail *mail)
{
	enum {
		OF_SITE = 0x80
	};
	uint8_t kind = (uint8_t)(mail->kind | (mail->of_site ? OF_SITE : 0));

	codec_u8(codec, &kind);
	mail->of_site = (kind & OF_SITE) != 0;
	kind &= OF_SITE - 1;
	if (kind < OUTBOX_KINDS)
		mail->kind = (enum outbox_kind)kind;
	else
		codec_fail(codec, ERR_INVALID);
	outbox_address_field(codec, &mail->sender);
	if (mail->kind == OUTBOX_LIST)
		list_field(codec, &mail->recipient);
	else
		outbox_address_field(codec, &mail->recipient);
	codec_bytes(codec, &mail->text, OUTBOX_TEXT_MAX);
}

void outbox_owner_fields(struct codec *codec, struct outbox_owner *owner)
{
	codec_var64(codec, &owner->id);
	mailgroup_mailbox_field(codec, &owner->inbox);
	codec_bytes(codec, &owner->name, OWNER_NAME_MAX);
}

static void entry_fields(struct codec *codec, struct outbox_entry *entry)
{
	outbox_mail_fields(codec, &entry->mail);
	outbox_owner_fields(codec, &entry->owner);
	codec_var32(codec, &entry->uid);
	codec_var64(codec, &entry->size);
	codec_bool(codec, &entry->has_copy);
	codec_var64(codec, &entry->queued_ms);
	codec_var64(codec, &entry->due_ms);
	codec_var32(codec, &entry->attempts);
	codec_var32(codec, &entry->version);
	codec_bool(codec, &entry->taken);
	codec_bytes(codec, &entry->error, OUTBOX_ERROR_MAX);
	if (!codec_has_more(codec, entry->wait_end_ms || entry->first_id ||
					   entry->returns ||
					   entry->counted_apart))
		return;
	codec_var64(codec, &entry->wait_end_ms);
	codec_var64(codec, &entry->first_id);
	codec_bool(codec, &entry->returns);
	codec_bool(codec, &entry->counted_apart);
}

static bool is_batch(enum outbox_action action)
{
	return action == OUTBOX_WAIT || action == OUTBOX_DROP ||
	       action == OUTBOX_WAKE;
}

void mailgroup_outbox_fields(struct codec *codec,
			     struct mailgroup_outbox *command)
{
	static const char *const actions[] = {
		[OUTBOX_TAKE] = "take",     [OUTBOX_DEFER] = "defer",
		[OUTBOX_REMOVE] = "remove", [OUTBOX_FLUSH] = "flush",
		[OUTBOX_FAIL] = "fail",     [OUTBOX_CANCEL] = "cancel",
		[OUTBOX_STALL] = "stall",   [OUTBOX_WAIT] = "wait",
		[OUTBOX_DROP] = "drop",     [OUTBOX_WAKE] = "wake",
	};

	command->action =
		codec_enum(codec, command->action, OUTBOX_TAKE, OUTBOX_WAKE);
	codec_show_word(codec, "action", actions, command->action);
	codec_var64(shown_as(codec, "entry"), &command->id);
	codec_var32(codec, &command->version);
	codec_var32(codec, &command->delay_ms);
	codec_bytes(codec, &command->error, OUTBOX_ERROR_MAX);
	if (command->action == OUTBOX_FAIL)
		codec_bytes(codec, &command->bounce, OUTBOX_TEXT_MAX);
	if (command->action == OUTBOX_DEFER &&
	    codec_has_more(codec, command->refused.len > 0)) {
		list_field(codec, &command->refused);
		codec_var32(codec, &command->tried);
	}
	if (!is_batch(command->action))
		return;
	codec_var64(codec, &command->last_id);
	codec_var64(shown_as(codec, "user"), &command->user);
	codec_bool(codec, &command->automatic);
}

struct store_key outbox_key(uint8_t letter, uint64_t number)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, letter);
	store_key_u64(&key, number);
	return key;
}

static struct store_key due_key(const struct outbox_entry *entry)
{
	struct store_key key = outbox_key('D', entry->due_ms);

	store_key_u64(&key, entry->id);
	return key;
}

/* ---- reading ---- */

static void count_fields(struct codec *codec, struct mailgroup_usage *count)
{
	codec_var64(codec, &count->messages);
	codec_var64(codec, &count->octets);
}

static struct mailgroup_usage count_get(struct store_txn *txn, uint8_t letter,
					uint64_t number)
{
	struct store_key key = outbox_key(letter, number);
	struct mailgroup_usage count = { 0 };

	(void)ROW_GET(txn, MAILGROUP_TABLE_OUTBOX, store_key_slice(&key),
		      count_fields, &count);
	return count;
}

struct mailgroup_usage outbox_totals(struct store_txn *txn)
{
	return count_get(txn, 'T', 0);
}

struct mailgroup_usage outbox_usage(struct store_txn *txn, uint64_t user)
{
	return count_get(txn, 'U', user);
}

bool outbox_find(struct store_txn *txn, uint64_t id,
		 struct outbox_entry *entry_r)
{
	struct store_key key = outbox_key('E', id);

	*entry_r = (struct outbox_entry){ .id = id };
	return ROW_GET(txn, MAILGROUP_TABLE_OUTBOX, store_key_slice(&key),
		       entry_fields, entry_r);
}

/* Keys with the letters 'D' and 'E' end with the id of an entry. */
static bool entry_at(struct store_cursor *cursor, uint8_t letter,
		     struct outbox_entry *entry_r)
{
	struct slice key;
	uint64_t id;

	if (!store_cursor_in(cursor, slice_of(&letter, 1)))
		return false;
	key = slice_from(cursor->key, cursor->key.len - sizeof(id));
	return row_want(cursor->txn,
			store_key_take_u64(&key, &id) &&
				outbox_find(cursor->txn, id, entry_r));
}

static bool seek_entry(struct store_txn *txn, uint8_t letter, uint64_t from,
		       struct outbox_entry *entry_r)
{
	struct store_key key = outbox_key(letter, from);
	struct store_cursor cursor;
	bool found;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_OUTBOX);
	store_cursor_bound(&cursor, slice_of(&letter, 1));
	found = store_cursor_seek(&cursor, store_key_slice(&key)) &&
		entry_at(&cursor, letter, entry_r);
	store_cursor_fini(&cursor);
	return found;
}

bool outbox_next(struct store_txn *txn, uint64_t after,
		 struct outbox_entry *entry_r)
{
	return after < UINT64_MAX && seek_entry(txn, 'E', after + 1, entry_r);
}

bool outbox_first_due(struct store_txn *txn, struct outbox_entry *entry_r)
{
	return seek_entry(txn, 'D', 0, entry_r);
}

/* ---- writing ---- */

static uint64_t count_add(struct mailgroup_apply *a, uint8_t letter,
			  uint64_t number, int64_t messages, int64_t bytes)
{
	struct mailgroup_usage count = count_get(a->txn, letter, number);
	struct store_key key = outbox_key(letter, number);

	count.messages += (uint64_t)messages;
	count.octets += (uint64_t)bytes;
	if (count.messages > 0)
		ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_OUTBOX,
			store_key_slice(&key), count_fields, count);
	else
		store_del(a->txn, MAILGROUP_TABLE_OUTBOX,
			  store_key_slice(&key));
	return count.messages;
}

static bool has_locks(const struct mailgroup_apply *a)
{
	return level_has(slots_feature_level(a->txn), FEATURE_LOCKS);
}

static bool is_address(const struct outbox_owner *owner)
{
	return owner->id == 0 && owner->inbox == OUTBOX_MAILBOX;
}

/* A number that no user and no entry has. */
static uint64_t number_of(const struct slice *texts, size_t count)
{
	return OUTBOX_MAILBOX | xxh3_pieces(texts, count) % OUTBOX_MAILBOX;
}

/* One alias must not use up the room of the others. */
uint64_t outbox_account_of(const struct outbox_owner *owner)
{
	return is_address(owner) ? number_of(&owner->name, 1) : owner->id;
}

/* A submission's body counts once for its owner, while any entry is left. */
static void count_entry(struct mailgroup_apply *a,
			const struct outbox_entry *entry, int64_t sign)
{
	int64_t bytes = sign * (int64_t)entry->size;

	(void)count_add(a, 'T', 0, sign, bytes);
	if (entry->first_id != 0 &&
	    count_add(a, 'B', entry->first_id, sign, 0) != (sign > 0 ? 1 : 0))
		bytes = 0;
	(void)count_add(a, entry->counted_apart ? 'F' : 'U',
			outbox_account_of(&entry->owner), sign, bytes);
}

/* The entry's slices may be borrowed from its row, so that is written first. */
static void entry_put(struct mailgroup_apply *a, struct outbox_entry *entry,
		      uint64_t due_ms)
{
	struct store_key old = due_key(entry);
	struct store_key key = outbox_key('E', entry->id);

	entry->due_ms = due_ms;
	ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_OUTBOX,
		store_key_slice(&key), entry_fields, *entry);
	store_del(a->txn, MAILGROUP_TABLE_OUTBOX, store_key_slice(&old));
	key = due_key(entry);
	mailgroup_mark(a->txn, MAILGROUP_TABLE_OUTBOX, &key);
}

bool outbox_has_room(struct mailgroup_apply *a, uint64_t user,
		     enum outbox_kind kind, const struct mailgroup_usage *more)
{
	bool is_apart = has_locks(a) && outbox_is_automatic(kind);
	struct mailgroup_usage used =
		count_get(a->txn, is_apart ? 'F' : 'U', user);
	struct mailgroup_box box;

	mailgroup_box_open_sealed(&box, a, OUTBOX_MAILBOX, OUTBOX_MAILBOX);
	used.messages += more->messages;
	used.octets += more->octets;
	return !mailgroup_box_has_room(&box, more->messages) &&
	       used.messages <= OUTBOX_USER_MESSAGES_MAX &&
	       (used.octets <= OUTBOX_USER_BYTES_MAX || used.messages == 1);
}

uint32_t outbox_body_add(struct mailgroup_apply *a,
			 const struct mailgroup_message *message)
{
	const struct mailgroup_state state = { 0 };
	const struct mailgroup_fixed fixed = {
		.date_s = message->date_s,
		.saved_ms = a->command->proposed_at_ms,
		.size = message->size,
		.hash = message->hash,
	};
	struct mailgroup_box box;
	uint32_t uid;

	mailgroup_box_open_sealed(&box, a, OUTBOX_MAILBOX, OUTBOX_MAILBOX);
	uid = mailgroup_box_add(&box, &state, &fixed);
	mailgroup_box_close(&box);
	return uid;
}

void outbox_body_remove(struct mailgroup_apply *a, uint32_t uid)
{
	struct uidset uids = { 0 };
	struct mailgroup_box box;

	if (uid == 0)
		return;
	uidset_add(&uids, uid, uid);
	mailgroup_box_open_sealed(&box, a, OUTBOX_MAILBOX, OUTBOX_MAILBOX);
	mailgroup_box_remove(&box, &uids);
	mailgroup_box_close(&box);
	uidset_fini(&uids);
}

uint64_t outbox_add(struct mailgroup_apply *a, const struct outbox_entry *entry,
		    const struct mailgroup_message *message)
{
	struct outbox_entry added = {
		.id = count_add(a, 'N', 0, 1, 0),
		.mail = entry->mail,
		.owner = entry->owner,
		.size = entry->mail.text.len,
		.has_copy = entry->has_copy,
		.queued_ms = a->command->proposed_at_ms,
		.counted_apart =
			has_locks(a) && outbox_is_automatic(entry->mail.kind),
	};

	if (has_locks(a) && added.mail.kind == OUTBOX_SUBMISSION)
		added.first_id = entry->first_id ? entry->first_id : added.id;
	if (is_address(&added.owner) && added.mail.kind != OUTBOX_BOUNCE) {
		const struct slice same[] = { sha256_slice(&message->hash),
					      added.owner.name,
					      added.mail.text };

		added.first_id = number_of(same, ARRAY_LEN(same));
	}
	if (added.mail.kind == OUTBOX_REDIRECT ||
	    added.mail.kind == OUTBOX_LIST ||
	    added.mail.kind == OUTBOX_INVITATION ||
	    added.mail.kind == OUTBOX_SUBMISSION) {
		added.uid = outbox_body_add(a, message);
		added.size += message->size;
	}
	entry_put(a, &added, added.mail.kind == OUTBOX_LIST ? LIST_DUE_MS : 0);
	count_entry(a, &added, 1);
	return added.id;
}

static void remove_entry(struct mailgroup_apply *a,
			 const struct outbox_entry *entry)
{
	struct store_key key = outbox_key('E', entry->id);

	store_del(a->txn, MAILGROUP_TABLE_OUTBOX, store_key_slice(&key));
	key = due_key(entry);
	store_del(a->txn, MAILGROUP_TABLE_OUTBOX, store_key_slice(&key));
	count_entry(a, entry, -1);
	outbox_body_remove(a, entry->uid);
}

bool outbox_erase(struct mailgroup_apply *a, uint64_t user)
{
	uint64_t left = count_get(a->txn, 'U', user).messages +
			count_get(a->txn, 'F', user).messages;
	struct outbox_entry entry = { .id = 0 };
	unsigned count = 0;

	while (count < left && count < MAILGROUP_ROWS_MAX &&
	       outbox_next(a->txn, entry.id, &entry)) {
		if (entry.owner.id != user)
			continue;
		remove_entry(a, &entry);
		count++;
	}
	return count > 0;
}

static void replace_by_bounce(struct mailgroup_apply *a,
			      const struct outbox_entry *entry,
			      struct slice text)
{
	const struct mailgroup_message no_body = { .size = 0 };
	struct outbox_entry bounce = {
		.mail = { .kind = OUTBOX_BOUNCE,
			  .recipient =
				  arena_slice(a->arena, entry->mail.sender),
			  .text = text },
		.owner = entry->owner,
	};

	bounce.owner.name = arena_slice(a->arena, entry->owner.name);
	remove_entry(a, entry);
	(void)outbox_add(a, &bounce, &no_body);
}

/* True: there are more. */
static bool flush(struct mailgroup_apply *a)
{
	struct store_key from = outbox_key('D', 1);
	struct outbox_entry entry;
	struct store_cursor cursor;
	unsigned count = 0;

	store_cursor_init(&cursor, a->txn, MAILGROUP_TABLE_OUTBOX);
	for (bool on = store_cursor_seek(&cursor, store_key_slice(&from));
	     on && count < OUTBOX_BATCH_MAX && entry_at(&cursor, 'D', &entry);
	     on = store_cursor_next(&cursor)) {
		if (entry.taken)
			continue;
		entry_put(a, &entry, 0);
		count++;
	}
	store_cursor_fini(&cursor);
	return count == OUTBOX_BATCH_MAX;
}

/* Below FEATURE_LOCKS it looks at the lowest ids, as the older nodes do. */
static void stall(struct mailgroup_apply *a, struct slice error)
{
	uint8_t order = has_locks(a) ? 'D' : 'E';
	struct store_key from = outbox_key(order, 0);
	uint64_t ids[OUTBOX_BATCH_MAX];
	struct outbox_entry entry;
	struct store_cursor cursor;
	size_t count = 0;

	store_cursor_init(&cursor, a->txn, MAILGROUP_TABLE_OUTBOX);
	for (bool on = store_cursor_seek(&cursor, store_key_slice(&from));
	     on && count < ARRAY_LEN(ids) && entry_at(&cursor, order, &entry);
	     on = store_cursor_next(&cursor))
		ids[count++] = entry.id;
	store_cursor_fini(&cursor);
	for (size_t i = 0; i < count; i++) {
		if (!outbox_find(a->txn, ids[i], &entry) || entry.taken ||
		    entry.due_ms > a->command->proposed_at_ms)
			continue;
		entry.version++;
		entry.attempts++;
		entry.error = error;
		entry_put(a, &entry, entry.due_ms);
	}
}

static bool is_in_batch(const struct mailgroup_outbox *command,
			const struct outbox_entry *entry)
{
	if (command->user != 0 && entry->owner.id != command->user)
		return false;
	if (command->action == OUTBOX_WAIT)
		return outbox_may_wait(entry) &&
		       outbox_is_automatic(entry->mail.kind) ==
			       command->automatic;
	return command->action == OUTBOX_WAKE ||
	       !(entry->mail.of_site || entry->returns);
}

static void change_in_batch(struct mailgroup_apply *a,
			    const struct mailgroup_outbox *command,
			    struct outbox_entry *entry)
{
	uint64_t due_ms = 0;

	if (command->action == OUTBOX_WAIT) {
		due_ms = a->command->proposed_at_ms + command->delay_ms;
		entry->wait_end_ms = due_ms;
		entry->error = command->error;
	} else if (command->action == OUTBOX_DROP) {
		if (!outbox_is_only_copy(entry)) {
			remove_entry(a, entry);
			return;
		}
		entry->version++; /* an attempt under way cannot take it */
		entry->returns = true;
	}
	entry_put(a, entry, due_ms);
}

/* True: an entry stays as it is taken. */
static bool change_batch(struct mailgroup_apply *a,
			 const struct mailgroup_outbox *command)
{
	struct outbox_entry entry = { .id = command->id - 1 };
	bool has_taken = false;

	for (unsigned i = 0;
	     i < OUTBOX_BATCH_MAX && outbox_next(a->txn, entry.id, &entry) &&
	     entry.id <= command->last_id;
	     i++) {
		if (!is_in_batch(command, &entry))
			continue;
		if (entry.taken)
			has_taken = true;
		else
			change_in_batch(a, command, &entry);
	}
	return has_taken;
}

/* Leaves `entry` with the refused addresses, and its slices in the arena. */
static enum err split_list(struct mailgroup_apply *a,
			   const struct mailgroup_outbox *command,
			   struct outbox_entry *entry)
{
	struct outbox_mail *mail = &entry->mail;
	struct mailgroup_fixed body;
	struct outbox_entry rest;

	if (mail->kind != OUTBOX_LIST || command->tried == 0 ||
	    command->tried > mail->recipient.len ||
	    mail->recipient.data[command->tried - 1] != 0 ||
	    !mailgroup_fixed_get(a->txn, OUTBOX_MAILBOX, entry->uid, &body))
		return ERR_INVALID;
	mail->sender = arena_slice(a->arena, mail->sender);
	mail->text = arena_slice(a->arena, mail->text);
	mail->recipient = arena_slice(
		a->arena, slice_from(mail->recipient, command->tried));
	entry->owner.name = arena_slice(a->arena, entry->owner.name);
	rest = *entry;
	mail->recipient = command->refused;
	if (rest.mail.recipient.len > 0)
		(void)outbox_add(
			a, &rest,
			&(struct mailgroup_message){ .hash = body.hash,
						     .size = body.size,
						     .date_s = body.date_s });
	return ERR_NONE;
}

static enum err change_entry(struct mailgroup_apply *a,
			     const struct mailgroup_outbox *command)
{
	bool take = command->action == OUTBOX_TAKE;
	struct outbox_entry entry;

	if (!outbox_find(a->txn, command->id, &entry))
		return ERR_NOTFOUND;
	if (command->action == OUTBOX_CANCEL && entry.taken)
		return ERR_INUSE;
	if (command->action == OUTBOX_REMOVE ||
	    command->action == OUTBOX_CANCEL) {
		remove_entry(a, &entry);
		return ERR_NONE;
	}
	if (entry.version != command->version || (take && entry.taken))
		return ERR_STALE;
	if (command->action == OUTBOX_FAIL) {
		replace_by_bounce(a, &entry, command->bounce);
		return ERR_NONE;
	}
	if (command->refused.len > 0 && split_list(a, command, &entry))
		return ERR_INVALID;
	entry.version++;
	entry.taken = take;
	if (!take) {
		entry.attempts++;
		entry.error = command->error;
	}
	entry_put(a, &entry, a->command->proposed_at_ms + command->delay_ms);
	return ERR_NONE;
}

enum err mailgroup_apply_outbox(struct mailgroup_apply *a,
				struct mailgroup_outbox *command)
{
	struct mailgroup_more_result result = { 0 };
	enum err err = ERR_NONE;

	if (is_batch(command->action) && !has_locks(a))
		return ERR_INVALID;
	/* Or further invitations would take the room that becomes free. */
	if (command->action == OUTBOX_DROP)
		duty_drop_mail(a, command->user);
	if (is_batch(command->action))
		result.more = change_batch(a, command);
	else if (command->action == OUTBOX_FLUSH)
		result.more = flush(a);
	else if (command->action == OUTBOX_STALL)
		stall(a, command->error);
	else
		err = change_entry(a, command);
	if (!err)
		mailgroup_more_result_encode(&result, &a->result->payload);
	return err;
}

/* ---- verify ---- */

void outbox_verify(struct findings *findings)
{
	struct store_txn *txn = findings->txn;
	struct mailgroup_usage totals = outbox_totals(txn);
	struct mailgroup_usage counted = { 0 };
	struct outbox_entry entry = { 0 };
	struct mailgroup_fixed fixed;
	struct store_value value;

	while (outbox_next(txn, entry.id, &entry)) {
		struct store_key key = due_key(&entry);

		counted.messages++;
		counted.octets += entry.size;
		(void)FINDINGS_WANT(findings,
				    store_get(txn, MAILGROUP_TABLE_OUTBOX,
					      store_key_slice(&key), &value),
				    "outgoing message %" PRIu64
				    " is not scheduled",
				    entry.id);
		(void)FINDINGS_WANT(
			findings,
			entry.uid == 0 ||
				mailgroup_fixed_get(txn, OUTBOX_MAILBOX,
						    entry.uid, &fixed),
			"outgoing message %" PRIu64 " has no body", entry.id);
	}
	(void)FINDINGS_WANT(findings,
			    counted.messages == totals.messages &&
				    counted.octets == totals.octets,
			    "%" PRIu64 " outgoing messages, counted %" PRIu64,
			    totals.messages, counted.messages);
}

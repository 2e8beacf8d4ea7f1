/*
 * The end of a mailbox: SEAL, PURGE; and REROOT, when only its root changes.
 *
 * A sealed mailbox takes no commands and counts to no quota; its rows stay
 * until PURGE takes them, a thousand at a time. That it was sealed is never
 * forgotten, so a late command can never make the id live again. Failures are
 * refusals before anything is written.
 */
#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "cluster/mailgroup/mailgroup_deleted.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/move/mailgroup_move_row.h"
#include "cluster/mailgroup/move/mailgroup_way_back.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "cluster/mailgroup/schedule/duty.h"
#include "raft/apply/meta.h"

/* ---- SEAL ---- */

static void seal(struct mailgroup_apply *a, uint64_t mailbox)
{
	static const struct mailgroup_usage none = { 0 };
	struct mailgroup_sealed sealed;
	struct mailgroup_mailbox row;
	struct mailgroup_usage lost;

	if (mailgroup_sealed_get(a->txn, mailbox, &sealed))
		return;
	sealed.since_ms = a->command->proposed_at_ms;
	mailgroup_sealed_put(a->txn, a->scratch, mailbox, &sealed);
	if (mailgroup_mailbox_get(a->txn, mailbox, &row)) {
		lost.octets = row.size;
		lost.messages = row.exists;
		mailgroup_usage_add(a, row.root, &none, &lost);
		mailgroup_hold_charge(
			a, row.root,
			mailgroup_hold_weight(row.size, row.exists));
	}
	mailgroup_touched(a, mailbox);
}

enum err mailgroup_seal_mailbox(struct mailgroup_apply *a, uint64_t mailbox)
{
	if (mailgroup_is_blocked(a->txn, mailbox))
		return ERR_MOVED;
	seal(a, mailbox);
	return ERR_NONE;
}

/* No move will ever thaw such a mailbox, and it must not outlive its user. */
static void thaw_handed_over(struct mailgroup_apply *a, uint64_t mailbox)
{
	if (!mailgroup_is_handed_over(a->txn, mailbox))
		return;
	mailgroup_member_remove(
		a->txn, mailgroup_marker_get(a->txn, mailbox).move, mailbox);
	mailgroup_marker_put(a, mailbox, (struct mailgroup_marker){ 0 });
}

void mailgroup_seal_fields(struct codec *codec, struct mailgroup_seal *command)
{
	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &command->mailbox);
	codec_added_flag(codec, &command->counts);
	if (!command->counts)
		return;
	mailgroup_usage_fields(codec, &command->limits);
}

enum err mailgroup_apply_seal(struct mailgroup_apply *a,
			      struct mailgroup_seal *command)
{
	thaw_handed_over(a, command->mailbox);
	if (command->counts &&
	    !mailgroup_is_blocked(a->txn, command->mailbox)) {
		struct mailgroup_more_result result = {
			.more = deleted_mail_add(a, command)
		};

		mailgroup_more_result_encode(&result, &a->result->payload);
	}
	return mailgroup_seal_mailbox(a, command->mailbox);
}

/* ---- PURGE ---- */

/* Tables whose keys begin with the mailbox; its record goes last. */
static const unsigned purged[] = {
	MAILGROUP_TABLE_FIXED,      MAILGROUP_TABLE_STATE,
	MAILGROUP_TABLE_BY_MODSEQ,  MAILGROUP_TABLE_VANISHED,
	MAILGROUP_TABLE_UIDS,       MAILGROUP_TABLE_SEEN,
	MAILGROUP_TABLE_SEEN_COUNT, MAILGROUP_TABLE_KEYWORD,
	MAILGROUP_TABLE_RECORD,     MAILGROUP_TABLE_RESOURCE,
	MAILGROUP_TABLE_MAILBOX,
};

static void purge_row(struct mailgroup_apply *a, struct store_cursor *cursor)
{
	uint64_t mailbox;
	uint32_t uid;

	if (cursor->table != MAILGROUP_TABLE_FIXED)
		store_cursor_del(cursor);
	else if (mailgroup_take_message_key(a->txn, cursor->key, &mailbox,
					    &uid))
		mailgroup_ref_delete(a, mailbox, uid);
}

/* Deletes up to *rows rows of one table; true: there is no more. */
static bool purge_table(struct mailgroup_apply *a, unsigned table,
			uint64_t mailbox, unsigned *rows)
{
	struct store_key prefix = mailgroup_number_key(mailbox);
	struct store_cursor cursor;
	bool on;

	store_cursor_init(&cursor, a->txn, table);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	while ((on = store_cursor_seek(&cursor, store_key_slice(&prefix)) &&
		     store_cursor_in(&cursor, store_key_slice(&prefix))) &&
	       *rows > 0) {
		purge_row(a, &cursor);
		--*rows;
	}
	store_cursor_fini(&cursor);
	return !on;
}

bool mailgroup_purge_rows(struct mailgroup_apply *a, uint64_t mailbox,
			  unsigned *rows)
{
	deleted_mail_remove(a, mailbox);
	for (size_t i = 0; i < ARRAY_LEN(purged); i++)
		if (!purge_table(a, purged[i], mailbox, rows))
			return false;
	return true;
}

/* Model step M13: they end first, and need the rows for that. */
static bool has_claims(struct mailgroup_apply *a, uint64_t mailbox)
{
	struct mailgroup_mailbox row;

	return mailgroup_mailbox_get(a->txn, mailbox, &row) && row.claimed > 0;
}

static bool kept_is_busy(struct mailgroup_apply *a, uint64_t mailbox)
{
	uint64_t kept = mailgroup_kept_id(mailbox);

	return mailgroup_kept_exists(a->txn, mailbox) &&
	       (mailgroup_is_blocked(a->txn, kept) || has_claims(a, kept));
}

/* Its kept messages go with a mailbox. True: none is left. */
static bool purge_kept(struct mailgroup_apply *a, uint64_t mailbox,
		       unsigned *rows)
{
	uint64_t kept = mailgroup_kept_id(mailbox);
	struct mailgroup_sealed sealed;

	if (!mailgroup_kept_exists(a->txn, mailbox) || kept_is_busy(a, mailbox))
		return true;
	seal(a, kept);
	(void)mailgroup_sealed_get(a->txn, kept, &sealed);
	sealed.purging = true;
	mailgroup_sealed_put(a->txn, a->scratch, kept, &sealed);
	return mailgroup_purge_rows(a, kept, rows);
}

void mailgroup_purge_fields(struct codec *codec,
			    struct mailgroup_purge *command)
{
	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &command->mailbox);
}

enum err mailgroup_apply_purge(struct mailgroup_apply *a,
			       struct mailgroup_purge *command)
{
	struct mailgroup_sealed sealed;
	struct mailgroup_more_result result;
	unsigned rows = MAILGROUP_ROWS_MAX;

	if (mailgroup_is_blocked(a->txn, command->mailbox))
		return ERR_MOVED;
	if (!mailgroup_sealed_get(a->txn, command->mailbox, &sealed))
		return ERR_INVALID;
	if (has_claims(a, command->mailbox) ||
	    duty_holds_calendar(a->txn, command->mailbox))
		return ERR_INUSE;
	if (level_has(meta_feature_level(a->txn), FEATURE_ERASURE) &&
	    kept_is_busy(a, command->mailbox))
		return ERR_INUSE;
	if (!sealed.purging) {
		sealed.purging = true;
		mailgroup_sealed_put(a->txn, a->scratch, command->mailbox,
				     &sealed);
	}
	result.more = !purge_kept(a, command->mailbox, &rows) ||
		      !mailgroup_purge_rows(a, command->mailbox, &rows);
	mailgroup_more_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}

/* ---- REROOT ---- */

/* The usage follows. A mailbox without a record gets one: its root counts. */
static void reroot_one(struct mailgroup_apply *a, uint64_t mailbox,
		       uint64_t root)
{
	static const struct mailgroup_usage none = { 0 };
	struct mailgroup_sealed sealed;
	struct mailgroup_mailbox row;
	struct mailgroup_usage usage;

	if (mailgroup_sealed_get(a->txn, mailbox, &sealed))
		return;
	if (mailgroup_mailbox_get(a->txn, mailbox, &row) && row.root == root)
		return;
	usage.octets = row.size;
	usage.messages = row.exists;
	mailgroup_usage_add(a, row.root, &none, &usage);
	mailgroup_usage_add(a, root, &usage, &none);
	if (row.exists > 0)
		mailgroup_note_departure(a->txn, a->scratch, row.root, mailbox);
	/* Departures since the RENAME were recorded for the old root. */
	if (level_has(meta_feature_level(a->txn), FEATURE_DEPARTURE_SOURCES))
		mailgroup_note_departure(a->txn, a->scratch, root, 0);
	row.root = root;
	mailgroup_mailbox_put(a->txn, a->scratch, mailbox, &row);
	mailgroup_touched(a, mailbox);
}

void mailgroup_reroot_fields(struct codec *codec,
			     struct mailgroup_reroot *command)
{
	codec_var64(shown_as(codec, "root"), &command->root);
	CODEC_ARRAY(codec, uint64_t, command->mailboxes, command->count,
		    MAILGROUP_ROWS_MAX, mailgroup_mailbox_field);
	if (!codec->json)
		return;
	json_array_begin(codec->json, "mailboxes");
	for (size_t i = 0; i < command->count; i++)
		json_number(codec->json, NULL, command->mailboxes[i]);
	json_array_end(codec->json);
}

enum err mailgroup_apply_reroot(struct mailgroup_apply *a,
				struct mailgroup_reroot *command)
{
	for (size_t i = 0; i < command->count; i++)
		if (mailgroup_is_blocked(a->txn, command->mailboxes[i]))
			return ERR_MOVED;
	for (size_t i = 0; i < command->count; i++)
		reroot_one(a, command->mailboxes[i], command->root);
	return ERR_NONE;
}

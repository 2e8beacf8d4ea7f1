/*
 * The records of a user's hold. What it keeps is backed up as mailboxes of the
 * user's tree that have "held". A restore creates and deletes a folder for
 * each, so the restored hold keeps it again.
 */
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/xref.h"
#include "server/admin/backup/records.h"

void records_of_hold(struct store_txn *txn, const struct directory_user *user,
		     json_t *records)
{
	struct legal_hold hold;
	json_t *record;

	if (!legal_hold_find(txn, user->id, &hold))
		return;
	record = record_add(records, "legal_hold", user->name);
	field_set_number(record, "since_ms", hold.since_ms);
	field_set_number(record, "limit", hold.limit);
	field_set_text(record, "caller", hold.caller);
	field_set_text(record, "reason", hold.reason);
}

enum err record_plan_hold(struct record_step *step)
{
	struct directory_profile_edit edit = {
		.action = PROFILE_LEGAL_HOLD,
		.legal_hold.change = LEGAL_HOLD_PLACE,
		.legal_hold.hold = {
			.since_ms = field_number(step->record, "since_ms"),
			.limit = field_number(step->record, "limit"),
			.caller = record_text(step, "caller"),
			.reason = record_text(step, "reason"),
		},
	};

	if (!record_find_owner(step, "name", &edit.owner))
		return ERR_NONEXISTENT_PARENT;
	if (legal_hold_is_on(step->txn, edit.owner.id))
		return ERR_END;
	if (step->overwrite)
		return RECORD_PROPOSE(step, PROFILE_EDIT, profile_edit, &edit);
	/* In the snapshot's own cluster, somebody has ended it. */
	if (!step->source.is_own)
		record_report(step,
			      "%.*s: the hold and its mail, as the user was "
			      "here already; run `murderctl user hold`, and "
			      "restore again",
			      SLICE_FMT(edit.owner.name));
	return ERR_END;
}

/* If the hold has been ended meanwhile, the folder stays. */
enum err record_plan_held(struct record_step *step)
{
	struct directory_delete command = { .name = record_text(step, "name") };
	struct directory_mailbox now;

	if (!directory_mailbox_find(step->txn, command.name, &now) ||
	    !legal_hold_is_on(step->txn, now.root))
		return ERR_END;
	command.id = now.id;
	command.keep_ms = 1;
	return RECORD_PROPOSE(step, DELETE, delete, &command);
}

bool record_lacks_held(struct store_txn *txn, struct slice name,
		       const json_t *held)
{
	struct intent_search search = {
		.txn = txn,
		.owner = slice_str(field_string(held, "user")),
	};
	uint64_t id = field_number(held, "id") & ~BACKUP_KEPT_BIT;
	struct directory_mailbox mailbox;
	struct directory_intent intent;
	struct directory_user user;

	/* A dry run has not added the user. */
	if (!directory_user_find(txn, search.owner, &user))
		return true;
	if (!legal_hold_is_on(txn, user.id))
		return false;
	if (user.id == field_number(held, "user_id") &&
	    (directory_mailbox_find_id(txn, id, &mailbox) ||
	     legal_hold_find_deleted(txn, id, &mailbox)) &&
	    mailbox.root == user.id)
		return false;
	while (intent_search_next(&search, &intent))
		if (slice_eq(intent.name, name) &&
		    legal_hold_keeper(txn, &intent) == user.id)
			return false;
	return true;
}

/*
 * The records of annotations. Those of a mailbox are inside its record, under
 * "annotations", and name their user by id. To restore one, murderctl adds the
 * names of the "mailbox" and the "user".
 */
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/annotation/expire_approval.h"
#include "cluster/directory/mailboxes/calendar_link.h"
#include "jmap/push/record.h"
#include "node/settings/expire_settings.h"
#include "server/admin/backup/records.h"

/* murderctl recognises the server's entry by its name. */
static bool starts_expiry(const struct annotation *entry)
{
	uint64_t age_ms;

	return slice_eq(entry->name, SLICE_LIT(EXPIRE_APPROVAL)) &&
	       expire_parse_entry(entry->value, &age_ms) && age_ms != 0;
}

static json_t *add_annotation(const struct annotation *entry, json_t *records)
{
	json_t *record = record_add(records, "annotation", entry->name);

	field_set_text(record, "value", entry->value);
	if (starts_expiry(entry))
		json_object_set_new(record, "starts_expiry", json_true());
	return record;
}

void records_of_server_annotations(struct store_txn *txn,
				   const struct directory_user *user,
				   json_t *records)
{
	struct directory_walk walk;
	struct annotation entry;

	annotation_walk(&walk, txn, ANNOTATION_SERVER,
			user ? user->id : ANNOTATION_SHARED, SLICE_NONE);
	while (annotation_next(&walk, &entry)) {
		json_t *record;

		/* A restore must not bring back a push subscription. */
		if (slice_has_prefix(
			    entry.name,
			    SLICE_LIT(ANNOTATION_JMAP JMAP_PUSH_NOTES)))
			continue;
		record = add_annotation(&entry, records);
		if (user)
			field_set_text(record, "user", user->name);
	}
	directory_walk_end(&walk);
}

/* A restore loses the writer, who may be a former owner of the folder. */
static void disarm_expiry(struct store_txn *txn, struct annotation *entry)
{
	struct directory_mailbox mailbox;

	if (entry->writer != 0 &&
	    slice_eq(entry->name, SLICE_LIT(EXPIRE_APPROVAL)) &&
	    directory_mailbox_find_id(txn, entry->mailbox, &mailbox) &&
	    entry->writer != mailbox.root)
		entry->value = SLICE_LIT(EXPIRE_NEVER);
}

size_t record_add_annotations(struct store_txn *txn, uint64_t mailbox,
			      json_t *record)
{
	json_t *records = json_array();
	struct directory_walk walk;
	struct annotation entry;
	size_t count;

	annotation_walk_mailbox(&walk, txn, mailbox);
	while (annotation_next(&walk, &entry)) {
		if (slice_eq(entry.name, SLICE_LIT(CALENDAR_LINK)))
			continue;
		disarm_expiry(txn, &entry);
		field_set_number(add_annotation(&entry, records), "user_id",
				 entry.user);
	}
	directory_walk_end(&walk);
	count = json_array_size(records);
	if (count > 0)
		json_object_set(record, "annotations", records);
	json_decref(records);
	return count;
}

/* False: the record's mailbox or user does not exist here. */
static bool find_scope(struct record_step *step,
		       struct directory_annotate *command)
{
	struct slice name = record_text(step, "mailbox");
	struct directory_mailbox mailbox = { .id = ANNOTATION_SERVER };
	struct directory_user user = { .id = ANNOTATION_SHARED };

	command->user = record_text(step, "user");
	if (name.len > 0 &&
	    (!directory_mailbox_find(step->txn, name, &mailbox) ||
	     mailbox.group == 0))
		return false;
	if (command->user.len > 0 &&
	    !directory_user_find(step->txn, command->user, &user))
		return false;
	command->mailbox = mailbox.id;
	command->user_id = user.id;
	return true;
}

/* An entry that exists keeps its value. */
enum err record_plan_annotation(struct record_step *step)
{
	struct annotation_change change = {
		.name = record_text(step, "name"),
		.value = record_text(step, "value"),
	};
	struct directory_annotate command = { 0 };
	struct buf changes = { 0 };
	struct slice now;
	enum err err;

	if (!find_scope(step, &command) ||
	    annotation_find(step->txn, command.mailbox, command.user_id,
			    change.name, &now))
		return ERR_END;
	change.is_private = command.user_id != ANNOTATION_SHARED;
	err = annotation_change_add(&change, &changes);
	command.changes = buf_slice(&changes);
	if (!err)
		err = RECORD_PROPOSE(step, ANNOTATE, annotate, &command);
	buf_fini(&changes);
	return err;
}

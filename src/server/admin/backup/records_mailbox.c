/*
 * The records of mailboxes: names, ACLs and special uses, but not the mail.
 */
#include "cluster/directory/undo/undo.h"
#include "server/admin/backup/records.h"

json_t *record_of_mailbox(const struct directory_mailbox *mailbox,
			  json_t *records)
{
	json_t *record = record_add(
		records, mailbox->group ? "mailbox" : "foreign", mailbox->name);

	field_set_text(record, "acl", mailbox->acl);
	if (mailbox->group == 0) {
		field_set_text(record, "location", mailbox->location);
		field_set(record, "reserved",
			  json_boolean(mailbox->state == DIRECTORY_RESERVED));
		return record;
	}
	field_set_number(record, "id", mailbox->id);
	field_set_number(record, "group", mailbox->group);
	field_set_number(record, "uidvalidity", mailbox->uidvalidity);
	field_set_number(record, "special_use", mailbox->special_use);
	field_mark(record, "quarantined", directory_is_quarantined(mailbox));
	return record;
}

/* ---- local mailboxes ---- */

/* After a restore, a removed user's grants would go to the name's next user. */
json_t *record_of_local_mailbox(struct store_txn *txn,
				struct directory_mailbox mailbox,
				const struct slice *default_domain,
				json_t *records)
{
	struct buf acl = { 0 };
	json_t *record;

	undo_add_lasting_acl(txn, mailbox.acl, default_domain, &acl);
	mailbox.acl = buf_slice(&acl);
	record = record_of_mailbox(&mailbox, records);
	buf_fini(&acl);
	if (!names_is_personal(mailbox.name))
		record_add_aliases(txn, mailbox.id, record);
	return record;
}

static uint32_t rights_in(struct slice acl, const struct acl_entry *of)
{
	struct acl_entry entry;
	uint32_t rights = 0;

	while (acl_next(&acl, &entry))
		if (entry.negative == of->negative &&
		    slice_eq(entry.identifier, of->identifier))
			rights |= entry.rights;
	return rights;
}

/* The first entry of `acl` on which the lists differ, with wanted rights. */
static bool find_difference(struct slice acl, struct slice now,
			    struct slice wanted, struct acl_entry *entry_r)
{
	while (acl_next(&acl, entry_r)) {
		entry_r->rights = rights_in(wanted, entry_r);
		if (entry_r->rights != rights_in(now, entry_r))
			return true;
	}
	return false;
}

/* A special use that another mailbox has stays there. */
static uint8_t free_uses(struct record_step *step,
			 const struct directory_mailbox *mailbox)
{
	unsigned uses = field_number(step->record, "special_use") & UINT8_MAX;
	struct directory_user user;
	struct buf owner = { 0 };
	bool owned = names_add_owner(mailbox->name, &owner) &&
		     directory_user_find(step->txn, buf_slice(&owner), &user);

	buf_fini(&owner);
	for (unsigned i = 0; i < DIRECTORY_USES; i++)
		if (!owned || user.special_use[i] != 0)
			uses &= ~(1u << i);
	return (uint8_t)uses;
}

/* The record's ACL, less the groups whose names now mean others. */
static struct slice wanted_acl(struct record_step *step)
{
	struct slice acl = record_text(step, "acl");
	struct buf kept = { 0 };
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		entry.identifier =
			undo_follow_domain(step->txn, entry.identifier,
					   step->source.since, step->arena);
		if (!entry.negative &&
		    undo_group_was_replaced(step->txn, entry.identifier,
					    step->source.since))
			record_note_loss(step, record_text(step, "name"),
					 UNDO_ACL_ENTRY_GONE, entry.identifier);
		else
			acl_add_entry(&entry, &kept);
	}
	acl = arena_slice(step->arena, buf_slice(&kept));
	buf_fini(&kept);
	return acl;
}

/* --with-credentials is no remedy: a folder that is back keeps its ACL. */
static void note_unshared(struct record_step *step, struct slice name,
			  struct slice identifier)
{
	record_report(step,
		      "%.*s: the rights of %.*s, which may have been "
		      "withdrawn; share it again if needed",
		      SLICE_FMT(name), SLICE_FMT(identifier));
}

/* Of `acl`, what gives no other user more than the mailbox does now. */
static struct slice narrowed_acl(struct record_step *step, struct slice acl,
				 const struct directory_mailbox *now)
{
	struct slice present = now->acl;
	struct buf kept = { 0 };
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		uint32_t withheld = entry.rights & ~rights_in(now->acl, &entry);

		if (withheld != 0 && !entry.negative &&
		    !names_is_owner(now->name, entry.identifier) &&
		    !slice_eq(entry.identifier, SLICE_LIT("owner"))) {
			entry.rights &= ~withheld;
			note_unshared(step, now->name, entry.identifier);
		}
		if (entry.rights != 0)
			acl_add_entry(&entry, &kept);
	}
	while (acl_next(&present, &entry))
		if (entry.negative)
			acl_add_entry(&entry, &kept);
	acl = arena_slice(step->arena, buf_slice(&kept));
	buf_fini(&kept);
	return acl;
}

/* murderctl lists the "denials" of users who are gone. */
static enum err plan_denials(struct record_step *step, uint64_t mailbox)
{
	struct directory_denial_park park = { .mailbox = mailbox };
	const json_t *denial;

	FIELD_EACH (json_object_get(step->record, "denials"), denial) {
		uint32_t rights = 0;

		(void)rights_of_text(field_text(denial, "rights", step->arena),
				     &rights);
		park.rights = rights;
		park.user = record_source_user(&step->source, step->txn,
					       field_number(denial, "user_id"));
		if (undo_user_is_removed(step->txn, park.user) &&
		    !undo_denial_is_parked(step->txn, &park))
			return RECORD_PROPOSE(step, DENIAL_PARK, denial_park,
					      &park);
	}
	return ERR_END;
}

enum err record_plan_mailbox(struct record_step *step)
{
	struct directory_create create = { .name = record_text(step, "name") };
	struct directory_set_acl set = { .change = ACL_REPLACE };
	struct slice acl = wanted_acl(step);
	struct directory_set_use use;
	struct directory_mailbox now;
	enum err err;

	if (!directory_mailbox_find(step->txn, create.name, &now)) {
		create.privacy = DIRECTORY_PRIVATE_ALL;
		/* A parent with an empty ACL would hide later siblings. */
		if (!names_is_personal(create.name))
			create.privacy |= DIRECTORY_NO_SUPERIORS;
		step->overwrite = true;
		return RECORD_PROPOSE(step, CREATE, create, &create);
	}
	if (now.group == 0)
		return ERR_CANNOT;
	/* A "bare" record has only a name. */
	if (!step->overwrite || field_flag(step->record, "bare"))
		return ERR_END;
	if (step->only_data)
		acl = narrowed_acl(step, acl, &now);
	set.id = now.id;
	if (find_difference(now.acl, now.acl, acl, &set.entry) ||
	    find_difference(acl, now.acl, acl, &set.entry))
		return RECORD_PROPOSE(step, SET_ACL, set_acl, &set);
	use.id = now.id;
	use.special_use = now.special_use | free_uses(step, &now);
	if (use.special_use != now.special_use)
		return RECORD_PROPOSE(step, SET_USE, set_use, &use);
	err = plan_denials(step, now.id);
	return err == ERR_END && !names_is_personal(now.name)
		       ? record_plan_aliases(step, now.id)
		       : err;
}

/* murderctl sends this after the mail of a "quarantined" mailbox. */
enum err record_plan_quarantine(struct record_step *step)
{
	struct directory_quarantine command = { .how = DIRECTORY_KEEP_AWAY };
	struct directory_mailbox now;

	if (!directory_mailbox_find(step->txn, record_text(step, "name"),
				    &now) ||
	    !directory_is_live(&now))
		return ERR_END;
	command.id = now.id;
	return RECORD_PROPOSE(step, QUARANTINE, quarantine, &command);
}

/* ---- calendars and address books ---- */

/* Snapshots up to 0.26 mark the users who have any. There is nothing to do. */
enum err record_plan_collections(struct record_step *step unused_arg)
{
	return ERR_END;
}

/* ---- foreign mailboxes ---- */

static enum err add_foreign_row(struct record_step *step, const json_t *record,
				struct buf *rows, uint32_t *count)
{
	struct directory_mailbox now;
	struct directory_foreign_row row = {
		.name = field_text(record, "name", step->arena),
		.reserved = field_flag(record, "reserved"),
		.location = field_text(record, "location", step->arena),
		.acl = field_text(record, "acl", step->arena),
	};

	if (directory_mailbox_find(step->txn, row.name, &now))
		return ERR_NONE;
	++*count;
	return directory_foreign_row_add(&row, rows);
}

/*
 * There may be millions, so the following foreign records go into the same
 * command. Their own plans then find them present.
 */
enum err record_plan_foreign(struct record_step *step)
{
	struct directory_foreign_load load = { 0 };
	struct buf rows = { 0 };
	enum err err = ERR_END;

	if (step->done == 0)
		err = add_foreign_row(step, step->record, &rows, &load.count);
	if (!err && load.count == 0)
		err = ERR_END;
	for (size_t i = step->at + 1; !err && rows.len < COMMAND_MAX / 4 &&
				      load.count < DIRECTORY_LOAD_MAX;
	     i++) {
		const json_t *next = json_array_get(step->records, i);

		if (!field_is(next, "kind", "foreign"))
			break;
		err = add_foreign_row(step, next, &rows, &load.count);
	}
	load.rows = buf_slice(&rows);
	if (!err)
		err = RECORD_PROPOSE(step, FOREIGN_LOAD, foreign_load, &load);
	buf_fini(&rows);
	return err;
}

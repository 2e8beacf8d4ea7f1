/*
 * The records of a user's Sieve scripts and carried POP3 UIDLs.
 */
#include "cluster/directory/accounts/uidls.h"
#include "server/admin/backup/records.h"

void records_of_scripts(struct store_txn *txn,
			const struct directory_user *user, json_t *records)
{
	struct directory_walk walk;
	struct script script;
	struct slice part;

	script_walk(&walk, txn, user->id);
	while (script_next(&walk, &script)) {
		json_t *record = record_add(records, "script", script.name);

		field_set_text(record, "user", user->name);
		field_set_text(record, "text", script.text);
		json_object_set_new(record, "active",
				    json_boolean(script.active));
	}
	directory_walk_end(&walk);
	script_walk_attached(&walk, txn, user->id);
	while (script_next(&walk, &script)) {
		json_t *record =
			record_add(records, "attached_script", script.name);

		field_set_text(record, "user", user->name);
		field_set_text(record, "text", script.text);
	}
	directory_walk_end(&walk);
	for (uint32_t i = 0; uidls_find(txn, user->id, i, &part); i++) {
		json_t *record = record_add(records, "uidls", user->name);

		field_set_number(record, "number", i);
		field_set_text(record, "part", part);
	}
}

bool record_find_owner(struct record_step *step, const char *key,
		       struct script_owner *owner_r)
{
	struct directory_user user;

	owner_r->name = record_text(step, key);
	if (!directory_user_find(step->txn, owner_r->name, &user))
		return false;
	owner_r->id = user.id;
	return true;
}

/* A script that exists is kept, and so is the user's choice of the active. */
enum err record_plan_script(struct record_step *step)
{
	struct directory_script_put put = { .name = record_text(step, "name"),
					    .text = record_text(step, "text") };
	struct script now;

	if (!record_find_owner(step, "user", &put.owner) ||
	    script_find(step->txn, put.owner.id, put.name, &now))
		return ERR_END;
	if (script_check_space(step->txn, put.owner.id, put.name, put.text.len))
		return ERR_LIMIT; /* the restore reports it and goes on */
	put.activate = step->overwrite && field_flag(step->record, "active") &&
		       !script_find_active(step->txn, put.owner.id, &now);
	return RECORD_PROPOSE(step, SCRIPT_PUT, script_put, &put);
}

/* It runs at once, so only a user who is restored whole gets it back. */
enum err record_plan_attached_script(struct record_step *step)
{
	struct directory_script_put put = { .name = record_text(step, "name"),
					    .text = record_text(step, "text"),
					    .attached = true };
	struct script now;

	if (!step->overwrite || !record_find_owner(step, "user", &put.owner) ||
	    script_find_attached(step->txn, put.owner.id, put.name, &now))
		return ERR_END;
	return RECORD_PROPOSE(step, SCRIPT_PUT, script_put, &put);
}

/* murderctl sets "replaces" when INBOX gets the UIDs of the snapshot. */
enum err record_plan_uidls(struct record_step *step)
{
	struct directory_uidls_put put = {
		.number = (uint32_t)field_number(step->record, "number"),
		.part = record_text(step, "part"),
	};
	struct slice now;

	if (put.part.len == 0 || !record_find_owner(step, "name", &put.owner) ||
	    (uidls_find(step->txn, put.owner.id, put.number, &now) &&
	     (!field_flag(step->record, "replaces") ||
	      slice_eq(now, put.part))))
		return ERR_END;
	/* Nothing follows the twins that a login has saved. */
	if (put.number > 0 && !field_flag(step->record, "replaces") &&
	    (!uidls_find(step->txn, put.owner.id, put.number - 1, &now) ||
	     uidls_part_is_twins(now)))
		return ERR_END;
	return RECORD_PROPOSE(step, UIDLS_PUT, uidls_put, &put);
}

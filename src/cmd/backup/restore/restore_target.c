/*
 * `restore --to`: puts a user's mail into another folder. Only messages are
 * restored, by merging, so the snapshot's ACLs and UIDs play no part.
 */
#include "cmd/backup/restore/restore.h"

enum err restore_find_target(struct restore *restore, const json_t *tree,
			     bool alone)
{
	return request(restore->ctl, "restore.target",
		       json_pack("{s:b, s:s, s:o}", "alone", alone, "user",
				 field_string(tree, "user"), "folder",
				 field_of_text(slice_str(restore->to))),
		       &restore->target);
}

/* Only the internal names of calendars and address books have a '/'. */
const char *restore_why_no_target(const json_t *record)
{
	if (strchr(field_string(record, "name"), '/'))
		return "a calendar or address book";
	return field_flag(record, "quarantined") ? "in quarantine" : NULL;
}

enum err restore_to_target(struct restore *restore, const json_t *tree,
			   const json_t *record, const json_t *top)
{
	const char *old = field_string(record, "name");
	struct slice below = slice_from(
		slice_str(old), strlen(field_string(top ? top : tree, "name")));
	const char *why = restore_why_no_target(record);
	struct buf name = { 0 };
	json_t *moved;
	enum err err;

	if (why) {
		if (field_number(json_object_get(record, "mail"), "messages"))
			ctl_shortfall(restore->ctl,
				      "%s is %s, which --to leaves out", old,
				      why);
		return ERR_NONE;
	}
	buf_add_str(&name, field_string(restore->target, "name"));
	buf_add_slice(&name, below.len || top ? below : SLICE_LIT(".INBOX"));
	moved = json_pack("{s:s, s:O*}", "name", buf_cstr(&name), "mail",
			  json_object_get(record, "mail"));
	err = restore_mailbox(restore, tree, moved);
	json_decref(moved);
	buf_fini(&name);
	return err;
}

enum err restore_create_target(struct restore *restore, const json_t *tree,
			       const char *name)
{
	json_t *records = json_pack("[{s:s, s:s, s:b}, {s:s, s:s, s:s}]",
				    "kind", "mailbox", "name", name, "bare", 1,
				    "kind", "subscription", "name", name,
				    "user", field_string(tree, "user"));

	return restore_records(restore, records, true);
}

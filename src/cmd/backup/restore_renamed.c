/*
 * Follows a user who was renamed after the snapshot. Restoring the old name
 * would revive a second account with the old password, or give the mail to
 * whoever has that name now.
 */
#include "cmd/backup/restore.h"

/* Any one that still exists leads to the user. */
#define MAILBOXES_ASKED_MAX 100

struct renaming {
	struct slice old_user;
	struct slice new_user;
	struct slice old_inbox;
	struct slice new_inbox;
};

static struct slice slice_field(const json_t *object, const char *key)
{
	return slice_str(field_string(object, key));
}

static void rename_mailbox(const struct renaming *renaming, json_t *record)
{
	struct slice name = slice_field(record, "name");
	size_t len = renaming->old_inbox.len;
	struct buf text = { 0 };

	if (!slice_has_prefix(name, renaming->old_inbox) ||
	    (name.len > len && name.data[len] != '.'))
		return;
	buf_add_slice(&text, renaming->new_inbox);
	buf_add_slice(&text, slice_from(name, len));
	field_set_text(record, "name", buf_slice(&text));
	buf_fini(&text);
}

/* An ACL is a list of "identifier TAB rights TAB". */
static void rename_in_acl(const struct renaming *renaming, json_t *record)
{
	struct slice acl = slice_field(record, "acl");
	struct buf text = { 0 };

	while (acl.len > 0) {
		struct slice who = slice_cut(&acl, '\t');
		struct slice rights = slice_cut(&acl, '\t');

		if (slice_eq(who, renaming->old_user))
			who = renaming->new_user;
		else if (slice_eq(who, renaming->new_user))
			continue; /* that was somebody else */
		buf_printf(&text, "%.*s\t%.*s\t", SLICE_FMT(who),
			   SLICE_FMT(rights));
	}
	field_set_text(record, "acl", buf_slice(&text));
	buf_fini(&text);
}

/* The account exists, so only its subscriptions and scripts are used. */
static void rename_tree(const struct renaming *renaming, json_t *tree)
{
	json_t *record;

	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		rename_mailbox(renaming, record);
		rename_in_acl(renaming, record);
	}
	FIELD_EACH (json_object_get(tree, "records"), record)
		if (strcmp(field_string(record, "kind"), "subscription") == 0) {
			rename_mailbox(renaming, record);
			field_set_text(record, "user", renaming->new_user);
		} else if (strcmp(field_string(record, "kind"), "script") ==
			   0) {
			field_set_text(record, "user", renaming->new_user);
		}
	field_set_text(tree, "user", renaming->new_user); /* frees old_user */
}

enum err restore_follow_rename(struct restore *restore, json_t *tree,
			       bool tells)
{
	struct renaming renaming = { .old_user = slice_field(tree, "user"),
				     .old_inbox = slice_field(tree, "name") };
	const json_t *record;
	json_t *ids;
	json_t *now;
	enum err err;

	if (restore->whole || renaming.old_user.len == 0)
		return ERR_NONE;
	ids = json_array();
	FIELD_EACH (json_object_get(tree, "mailboxes"), record)
		if (json_array_size(ids) < MAILBOXES_ASKED_MAX)
			json_array_append(ids, json_object_get(record, "id"));
	err = request(restore->ctl, "restore.look",
		      json_pack("{s:s, s:O, s:o}", "cluster",
				field_string(restore->root, "cluster"), "root",
				json_object_get(tree, "id"), "mailboxes", ids),
		      &now);
	renaming.new_user = slice_field(now, "owner");
	renaming.new_inbox = slice_field(now, "inbox");
	if (renaming.new_user.len > 0 &&
	    !slice_eq(renaming.new_user, renaming.old_user)) {
		if (tells)
			(void)tell("%.*s has been renamed; restoring to %.*s",
				   SLICE_FMT(renaming.old_user),
				   SLICE_FMT(renaming.new_user));
		rename_tree(&renaming, tree);
	}
	json_decref(now);
	return err;
}

/*
 * Follows users who were renamed after the snapshot. Restoring the old name
 * would revive a second account with the old password, or give the mail to
 * whoever has that name now. It follows folders too, which would be doubled.
 */
#include "cmd/backup/restore/restore.h"

#define GROUP_PREFIX SLICE_LIT("group:")

struct renaming {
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

	if (!restore_is_in_tree(name, renaming->old_inbox))
		return;
	if (json_object_get(record, "mail"))
		json_object_set(record, "first_name",
				json_object_get(record, "name"));
	buf_add_slice(&text, renaming->new_inbox);
	buf_add_slice(&text, slice_from(name, len));
	field_set_text(record, "name", buf_slice(&text));
	buf_fini(&text);
}

void restore_rename_tree(json_t *tree, const json_t *person)
{
	const struct renaming renaming = {
		.new_user = slice_field(person, "name"),
		.old_inbox = slice_field(tree, "name"),
		.new_inbox = slice_field(person, "inbox"),
	};
	json_t *record;

	FIELD_EACH (json_object_get(tree, "mailboxes"), record)
		rename_mailbox(&renaming, record);
	FIELD_EACH (json_object_get(tree, "records"), record) {
		if (strcmp(field_string(record, "kind"), "subscription") == 0)
			rename_mailbox(&renaming, record);
		field_set_text(record,
			       json_object_get(record, "user") ? "user"
							       : "name",
			       renaming.new_user);
	}
	field_set_text(tree, "user", renaming.new_user);
	field_set_text(tree, "name", renaming.new_inbox); /* frees old_inbox */
}

/* If the snapshot has trees of both names, they are two and stay apart. */
enum err restore_follow_shared(struct restore *restore, json_t *tree,
			       bool tells)
{
	struct renaming renaming = { .old_inbox = slice_field(tree, "name") };
	const char *name;
	json_t *record;
	json_t *now;
	enum err err;

	if (restore->whole || names_domain(renaming.old_inbox).len == 0)
		return ERR_NONE;
	err = request(restore->ctl, "restore.look",
		      FIELDS("name", renaming.old_inbox, "shared", json_true()),
		      &now);
	name = field_string(now, "renamed");
	if (*name && !tree_list_find(&restore->trees, name)) {
		if (tells)
			(void)tell("%s has been renamed; restoring to %s",
				   field_string(tree, "name"), name);
		renaming.new_inbox = slice_str(name);
		FIELD_EACH (json_object_get(tree, "mailboxes"), record)
			rename_mailbox(&renaming, record);
	}
	json_decref(now);
	return err;
}

/* Appends `name` as it would be below the present name of its superior. */
static void add_inherited_name(const json_t *names, const char *name,
			       struct buf *out)
{
	size_t len = strchr(name, '/') ? 0 : strlen(name);
	const json_t *above = NULL;

	while (!above && len > 0)
		if (name[--len] == '.')
			above = json_object_getn(names, name, len);
	buf_printf(out, "%s%s", above ? json_string_value(above) : "",
		   name + len);
}

/* `names` has today's name of each earlier folder, by the tree's. */
static enum err follow_folder(struct restore *restore, json_t *record,
			      json_t *names)
{
	const char *name = field_string(record, "name");
	json_t *folder = FIELDS("name", name, "first_name",
				field_string(record, "first_name"), "cluster",
				field_string(restore->root, "cluster"), "id",
				field_number(record, "id"), "uidvalidity",
				field_number(record, "uidvalidity"));
	struct buf inherited = { 0 };
	const char *today;
	json_t *now;
	enum err err = request(restore->ctl, "restore.look",
			       FIELDS("name", name, "folder", folder), &now);

	add_inherited_name(names, name, &inherited);
	today = *field_string(now, "renamed") ? field_string(now, "renamed")
					      : buf_cstr(&inherited);
	if (strcmp(today, name) != 0 &&
	    strcmp(today, buf_cstr(&inherited)) != 0) {
		ctl_end_progress(restore->ctl);
		(void)tell("%s has been renamed; restoring to %s", name, today);
	}
	field_set(names, name, today);
	json_object_set(record, "name", json_object_get(names, name));
	buf_fini(&inherited);
	json_decref(now);
	return err;
}

/* A superior comes before its subfolders. */
enum err restore_follow_folders(struct restore *restore, json_t *tree)
{
	json_t *names = json_object();
	enum err err = ERR_NONE;
	json_t *record;

	FIELD_EACH (json_object_get(tree, "mailboxes"), record)
		if (!err && !json_object_get(record, "held"))
			err = follow_folder(restore, record, names);
	FIELD_EACH (json_object_get(tree, "records"), record) {
		json_t *name =
			json_object_get(names, field_string(record, "name"));

		if (name && field_is(record, "kind", "subscription"))
			json_object_set(record, "name", name);
	}
	json_decref(names);
	return err;
}

/* An ACL is a list of "identifier TAB rights TAB". */
bool restore_acl_next(struct slice *acl, struct restore_entry *entry_r)
{
	if (acl->len == 0)
		return false;
	entry_r->denied = acl->data[0] == '-';
	entry_r->identifier =
		slice_from(slice_cut(acl, '\t'), entry_r->denied ? 1 : 0);
	entry_r->rights = slice_cut(acl, '\t');
	return true;
}

/* Lets the daemon keep it by id: a namesake may take the ACL entry away. */
static void add_denial(json_t *record, uint64_t id, struct slice rights)
{
	json_t *denial = json_object();

	field_set_number(denial, "user_id", id);
	field_set_text(denial, "rights", rights);
	if (!json_object_get(record, "denials"))
		json_object_set_new(record, "denials", json_array());
	json_array_append_new(json_object_get(record, "denials"), denial);
}

/* A denial is kept in any case: the user may return. */
enum err restore_rename_acl(struct restore *restore, json_t *record)
{
	struct arena arena = { 0 };
	struct slice acl = field_text(record, "acl", &arena);
	struct restore_entry entry;
	struct buf text = { 0 };
	enum err err = ERR_NONE;

	while (!err && restore_acl_next(&acl, &entry)) {
		uint64_t id = restore_identify(restore, entry.identifier);
		bool replaced = false;
		json_t *name;

		if (restore_is_erased(restore, id))
			continue;
		err = restore_name_of(restore, id, &name);
		if (!err &&
		    slice_has_prefix_nocase(entry.identifier, GROUP_PREFIX))
			err = restore_check_roster(
				restore, "group",
				slice_from(entry.identifier, GROUP_PREFIX.len),
				&replaced);
		if (name)
			entry.identifier = slice_str(json_string_value(name));
		else if (id != 0 && entry.denied)
			add_denial(record, id, entry.rights);
		if (name || (id == 0 && !replaced) || entry.denied)
			buf_printf(&text, "%s%.*s\t%.*s\t",
				   entry.denied ? "-" : "",
				   SLICE_FMT(entry.identifier),
				   SLICE_FMT(entry.rights));
		else if (!err)
			restore_note_loss(restore,
					  "%s: the rights of %.*s, as that "
					  "user or group was removed",
					  field_string(record, "name"),
					  SLICE_FMT(entry.identifier));
		if (!err && id != 0 && !name && !entry.denied)
			restore->harmless++;
	}
	field_set_text(record, "acl", buf_slice(&text));
	buf_fini(&text);
	arena_fini(&arena);
	return err;
}

/*
 * Mailboxes that a snapshot has only by name: their group was down, and the
 * backup had no snapshot to build on. They are not empty, but unknown.
 */
#include "cmd/backup/restore/restore.h"

static bool is_blank(const json_t *record)
{
	const json_t *mail = json_object_get(record, "mail");

	return field_number(mail, "uidnext") == 1 &&
	       !json_object_get(mail, "status");
}

/* The last one before that has read all groups of the same cluster. */
static void find_earlier(struct restore *restore)
{
	struct archive *archive = &restore->archive;
	size_t n = archive_number(archive, restore->snapshot);

	restore->has_sought_earlier = true;
	while (!restore->earlier && n-- > 0) {
		const char *name = archive_name(archive, n);
		json_t *summary = archive_peek(archive, name);
		json_t *root = NULL;

		if (summary && field_number(summary, "unread") == 0)
			root = archive_root(archive, name,
					    &restore->earlier_trees);
		if (json_equal(json_object_get(root, "cluster"),
			       json_object_get(restore->root, "cluster")))
			restore->earlier =
				arena_printf(&archive->paths, "%s", name);
		else
			tree_list_fini(&restore->earlier_trees);
		json_decref(summary);
		json_decref(root);
	}
}

/* Its record in that snapshot, or NULL. */
static json_t *find_record(struct restore *restore, const json_t *tree,
			   const json_t *record)
{
	struct tree_list *trees = &restore->earlier_trees;
	const uint64_t user = field_number(tree, "id");
	json_t *found = NULL;
	json_t *other;
	json_t *old;

	if (!restore->has_sought_earlier)
		find_earlier(restore);
	if (!restore->earlier)
		return NULL;
	old = archive_tree(
		&restore->archive,
		user ? tree_list_find_id(trees, user)
		     : tree_list_find(trees, field_string(tree, "name")));
	FIELD_EACH (json_object_get(old, "mailboxes"), other)
		if (!found &&
		    field_number(other, "id") == field_number(record, "id") &&
		    field_number(other, "uidvalidity") ==
			    field_number(record, "uidvalidity"))
			found = json_incref(other);
	json_decref(old);
	return found;
}

void restore_fill_unread(struct restore *restore, const json_t *tree,
			 json_t *record)
{
	struct check check = { .archive = &restore->archive,
			       .reads = true,
			       .progress.ctl = restore->ctl };
	json_t *old;

	if (field_number(restore->summary, "unread") == 0 || !is_blank(record))
		return;
	old = find_record(restore, tree, record);
	check.snapshot = restore->earlier;
	if (old) {
		json_t *mail = json_object_get(old, "mail");

		json_object_set(record, "mail", mail);
		restore->progress.all += field_number(mail, "messages");
	}
	if (!old || !check_mailbox(&check, old)) {
		field_set(record, "is_unknown", json_true());
		restore_note_loss(
			restore,
			"%s: %s of its mail, as its group was down during "
			"the backup",
			field_string(record, "name"), old ? "some" : "all");
	}
	json_decref(old);
}

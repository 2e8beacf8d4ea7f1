/*
 * The directory's part of an export (salvage.h):
 *
 *   {"cluster": ID, "users": [TREE...], "shared": [TREE...], "ids": {USER: ID}}
 *
 * A tree is as in a backup: "name" and "mailboxes", and for a user also "user",
 * "id" and "records", which include the password's keys. "ids" has all users,
 * since an ACL may name any.
 */
#include <stdlib.h>
#include <unistd.h>

#include "cluster/directory/mailboxes/names.h"
#include "backup/files.h"
#include "cmd/salvage/salvage.h"
#include "server/admin/backup/records.h"

static bool was_written(const char *out, const char *kind, struct slice name)
{
	struct buf path = { 0 };
	bool found;

	buf_printf(&path, "%s/%s", out, kind);
	salvage_path_add(&path, name);
	found = access(buf_cstr(&path), F_OK) == 0;
	buf_fini(&path);
	return found;
}

/* `trees` has the listed ones by name. Lends the tree. */
static json_t *add_tree(json_t *trees, struct slice root, json_t *list)
{
	json_t *tree = json_pack("{s:o, s:[]}", "name", field_of_text(root),
				 "mailboxes");

	json_object_setn_nocheck(trees, (const char *)root.data, root.len,
				 tree);
	json_array_append_new(list, tree);
	return tree;
}

static void add_users(struct store_txn *txn, const char *out, json_t *trees,
		      json_t *list)
{
	struct directory_walk walk;
	struct directory_user user;
	struct buf inbox = { 0 };

	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user)) {
		json_t *tree;

		json_object_setn_new(json_object_get(list, "ids"),
				     (const char *)user.name.data,
				     user.name.len,
				     json_integer((json_int_t)user.id));
		if (!was_written(out, "users", user.name))
			continue;
		buf_clear(&inbox);
		names_add_inbox(user.name, &inbox);
		tree = add_tree(trees, buf_slice(&inbox),
				json_object_get(list, "users"));
		field_set_text(tree, "user", user.name);
		field_set_number(tree, "id", user.id);
		json_object_set_new(tree, "records", json_array());
		records_of_user(txn, &user, json_object_get(tree, "records"));
	}
	directory_walk_end(&walk);
	buf_fini(&inbox);
}

static void add_mailboxes(struct store_txn *txn, const char *out, json_t *trees,
			  json_t *list)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	directory_mailbox_walk(&walk, txn, SLICE_NONE, SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox)) {
		struct slice root = names_root(mailbox.name);
		json_t *tree = json_object_getn(trees, (const char *)root.data,
						root.len);

		if (mailbox.group == 0)
			continue;
		if (!tree && !names_is_personal(root) &&
		    was_written(out, "shared", root))
			tree = add_tree(trees, root,
					json_object_get(list, "shared"));
		if (tree)
			(void)record_add_annotations(
				txn, mailbox.id,
				record_of_local_mailbox(
					txn, mailbox, NULL,
					json_object_get(tree, "mailboxes")));
	}
	directory_walk_end(&walk);
}

static void add_secrets(const struct salvage *salvage, struct store_txn *txn,
			const json_t *users)
{
	bool lacks_key = false;
	const json_t *tree;

	FIELD_EACH (users, tree)
		if (records_add_secrets(&salvage->sealer, txn,
					json_object_get(tree, "records")))
			lacks_key = true;
	if (lacks_key)
		(void)tell(
			"note: this node lacks the key for secrets, so users "
			"with two-factor login whom the import adds are "
			"locked");
}

static json_t *list_json(struct salvage *salvage, struct store_env *directory,
			 const char *cluster, const char *out)
{
	json_t *list = json_pack("{s:s, s:[], s:[], s:{}}", "cluster", cluster,
				 "users", "shared", "ids");
	struct store_txn *txn;
	json_t *trees;

	if (directory == NULL || store_read_begin(directory, &txn))
		return list;
	trees = json_object();
	add_users(txn, out, trees, list);
	add_secrets(salvage, txn, json_object_get(list, "users"));
	add_mailboxes(txn, out, trees, list);
	json_decref(trees);
	if (store_txn_error(txn)) {
		/* Without its ACL, a folder might get new readers. */
		json_array_clear(json_object_get(list, "users"));
		json_array_clear(json_object_get(list, "shared"));
		SALVAGE_PROBLEM(salvage,
				"the directory is damaged, so " SALVAGE_ACCOUNTS
				" lists no users; use `murderctl import`");
	}
	store_end(&txn);
	return list;
}

bool salvage_accounts(struct salvage *salvage, struct store_env *directory,
		      const char *cluster, const char *out)
{
	json_t *list = list_json(salvage, directory, cluster, out);
	char *text = json_dumps(list, JSON_INDENT(1));
	struct buf path = { 0 };
	bool good;

	buf_printf(&path, "%s/" SALVAGE_ACCOUNTS, out);
	good = text != NULL && file_replace(buf_cstr(&path), slice_str(text));
	free(text); /* tidy: allow free: jansson's memory */
	buf_fini(&path);
	json_decref(list);
	return good;
}

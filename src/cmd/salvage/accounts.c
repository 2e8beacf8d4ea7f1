/*
 * The list of accounts in an export (salvage.h):
 *
 *   {"cluster": ID, "users": [{"user", "id", "uidvalidity", "account"}...]}
 *
 * "uidvalidity" is that of the INBOX. "account" is an item of the request
 * user.import, with the hash of the password.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/base64.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/names.h"
#include "cmd/backup/export.h"
#include "cmd/backup/files.h"
#include "cmd/salvage/salvage.h"

static void add_hash(const struct directory_keys *keys, json_t *account)
{
	const struct slice parts[] = { keys->salt, keys->stored_key,
				       keys->server_key };
	struct buf text = { 0 };

	buf_add_slice(&text, keys->hash);
	if (keys->iterations > 0 && text.len == 0) {
		buf_printf(&text, "{SCRAM-SHA-256}%" PRIu32, keys->iterations);
		for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
			buf_add_octet(&text, ',');
			base64_encode(parts[i], &text);
		}
	}
	if (text.len > 0)
		field_set_text(account, "hash", buf_slice(&text));
	buf_fini(&text);
}

static json_t *account_json(const struct directory_user *user)
{
	json_t *account = json_pack(
		"{s:b, s:b}", "disabled", !directory_user_may_log_in(user),
		"no_login", user->enabled && user->no_login);

	field_set_text(account, "name", user->name);
	add_hash(&user->keys, account);
	if (user->quota_octets > 0)
		json_object_set_new(
			account, "quota",
			json_sprintf("%" PRIu64, user->quota_octets));
	if (user->quota_messages > 0)
		json_object_set_new(
			account, "quota_messages",
			json_sprintf("%" PRIu64, user->quota_messages));
	return account;
}

static json_t *user_json(struct store_txn *txn,
			 const struct directory_user *user)
{
	json_t *item = json_pack("{s:o}", "account", account_json(user));
	struct directory_mailbox inbox;
	struct buf name = { 0 };

	field_set_text(item, "user", user->name);
	field_set_number(item, "id", user->id);
	names_add_inbox(user->name, &name);
	if (directory_mailbox_find(txn, buf_slice(&name), &inbox))
		field_set_number(item, "uidvalidity", inbox.uidvalidity);
	buf_fini(&name);
	return item;
}

static bool was_written(const char *out, struct slice user)
{
	struct buf path = { 0 };
	bool found;

	buf_printf(&path, "%s/users", out);
	salvage_path_add(&path, user);
	found = access(buf_cstr(&path), F_OK) == 0;
	buf_fini(&path);
	return found;
}

static json_t *users_json(struct salvage *salvage, struct store_env *directory,
			  const char *out)
{
	json_t *users = json_array();
	struct directory_walk walk;
	struct directory_user user;
	struct store_txn *txn;

	if (directory == NULL || store_read_begin(directory, &txn))
		return users;
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user))
		if (was_written(out, user.name))
			json_array_append_new(users, user_json(txn, &user));
	directory_walk_end(&walk);
	if (store_txn_error(txn))
		SALVAGE_PROBLEM(salvage,
				"the directory is damaged: "
				"users may be missing in " SALVAGE_ACCOUNTS);
	store_end(&txn);
	return users;
}

bool salvage_accounts(struct salvage *salvage, struct store_env *directory,
		      const char *cluster, const char *out)
{
	json_t *list = json_pack("{s:s, s:o}", "cluster", cluster, "users",
				 users_json(salvage, directory, out));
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

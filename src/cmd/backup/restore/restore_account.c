/*
 * Restores a user's account: its records, and what it has in the mailboxes of
 * others. An account that exists stays as it is, unless a restore that added it
 * was interrupted, or has left it dormant and this one returns access.
 */
#include "base/fault.h"
#include "cmd/backup/restore/restore.h"

enum err restore_follow_user(struct restore *restore, json_t *tree, bool first)
{
	const char *user = field_string(tree, "user");
	enum err err = first && restore->into ? restore_redirect(restore, tree)
					      : ERR_NONE;
	json_t *person = NULL;

	if (!err)
		err = restore_person(restore, field_number(tree, "id"),
				     &person);
	if (err || !person)
		return err ? err : restore_follow_shared(restore, tree, first);
	restore->was_removed = field_flag(person, "removed");
	if (field_flag(person, "taken")) {
		if (first)
			(void)tell("%s was removed after the snapshot, and "
				   "another account has the name now. Use "
				   "--user %s with --into NEW-NAME, or with "
				   "--into %s if it is the same person's",
				   user, user, user);
		return ERR_EXISTS;
	}
	if (strcmp(user, field_string(person, "name")) == 0)
		return ERR_NONE;
	if (first && !restore->into)
		(void)tell("%s has been renamed; restoring to %s", user,
			   field_string(person, "name"));
	restore_rename_tree(tree, person);
	return ERR_NONE;
}

/* ---- in the mailboxes of others ---- */

static void add_rights(struct restore *restore, const json_t *user,
		       const json_t *mailbox, json_t *records)
{
	struct arena arena = { 0 };
	struct slice acl = field_text(mailbox, "acl", &arena);
	uint64_t id = field_number(user, "id");
	struct restore_entry entry;

	while (restore_acl_next(&acl, &entry)) {
		json_t *record;

		if (restore_identify(restore, entry.identifier) != id)
			continue;
		record =
			json_pack("{s:s, s:s, s:s, s:b, s:b}", "kind", "rights",
				  "name", field_string(mailbox, "name"), "user",
				  field_string(user, "user"), "denied",
				  entry.denied, "follows", restore->everybody);
		field_set_text(record, "rights", entry.rights);
		field_set_number(record, "user_id", id);
		field_set_number(record, "id", field_number(mailbox, "id"));
		field_set_number(record, "uidvalidity",
				 field_number(mailbox, "uidvalidity"));
		json_array_append_new(records, record);
	}
	arena_fini(&arena);
}

static void add_annotations(const json_t *user, const json_t *mailbox,
			    json_t *records)
{
	json_t *record;

	FIELD_EACH (json_object_get(mailbox, "annotations"), record) {
		if (field_number(record, "user_id") != field_number(user, "id"))
			continue;
		json_object_set(record, "mailbox",
				json_object_get(mailbox, "name"));
		json_object_set(record, "user", json_object_get(user, "user"));
		json_array_append(records, record);
	}
}

static enum err restore_share(struct restore *restore, const json_t *user,
			      const char *root)
{
	const struct tree_entry *entry = tree_list_find(&restore->trees, root);
	const json_t *mailbox;
	json_t *records;
	json_t *owner;
	json_t *tree;
	enum err err;

	if (!entry || entry->id == field_number(user, "id") ||
	    restore_is_erased(restore, entry->id))
		return ERR_NONE;
	tree = archive_tree(&restore->archive, entry);
	if (!tree) {
		restore->refused++;
		restore->rights_damaged = true;
		(void)tell("%s is damaged in the backup; any rights of %s in "
			   "it are not restored",
			   root, field_string(user, "user"));
		return ERR_NONE;
	}
	progress_add(&restore->progress, 0, root);
	err = restore_person(restore, entry->id, &owner);
	if (field_flag(owner, "taken")) {
		/* The mailboxes of these names are another person's. */
		restore_note_loss(
			restore,
			"%s: rights in the folders of %s, who was removed",
			field_string(user, "user"), field_string(tree, "user"));
		json_object_del(tree, "mailboxes");
	} else if (owner) {
		restore_rename_tree(tree, owner);
	} else if (!err) {
		err = restore_follow_shared(restore, tree, false);
	}
	records = json_array();
	FIELD_EACH (json_object_get(tree, "mailboxes"), mailbox) {
		add_rights(restore, user, mailbox, records);
		add_annotations(user, mailbox, records);
	}
	if (!err)
		err = restore_records(restore, json_incref(records), false);
	json_decref(records);
	json_decref(tree);
	return err;
}

static void index_tree(struct restore *restore, const char *root,
		       const json_t *tree)
{
	const json_t *mailbox;

	FIELD_EACH (json_object_get(tree, "mailboxes"), mailbox) {
		struct slice acl = slice_str(field_string(mailbox, "acl"));
		struct restore_entry entry;

		while (restore_acl_next(&acl, &entry)) {
			uint64_t id =
				restore_identify(restore, entry.identifier);
			struct id_key key = id_key_of(id);

			if (id == 0 || id == field_number(tree, "id"))
				continue;
			if (!json_object_get(restore->shares, key.text))
				json_object_set_new(restore->shares, key.text,
						    json_object());
			json_object_set_new(
				json_object_get(restore->shares, key.text),
				root, json_true());
		}
	}
}

/* Snapshots of earlier releases lack "shares": all trees are read, once. */
static json_t *shares_of(struct restore *restore, const json_t *user)
{
	struct id_key key = id_key_of(field_number(user, "id"));

	if (json_object_get(user, "shares"))
		return json_object_get(user, "shares");
	if (restore->shares)
		return json_object_get(restore->shares, key.text);
	restore->shares = json_object();
	for (size_t i = 0; i < restore->trees.count; i++) {
		const char *root = restore->trees.at[i].name;
		json_t *tree =
			archive_tree(&restore->archive, &restore->trees.at[i]);

		restore->shares_partial |= !tree;
		if (!tree)
			restore_note_loss(restore,
					  "any rights in %s, which is "
					  "damaged in the backup",
					  root);
		progress_add(&restore->progress, 0, root);
		index_tree(restore, root, tree);
		json_decref(tree);
	}
	return json_object_get(restore->shares, key.text);
}

/* ---- the account ---- */

/* Adds the second factor and the Sieve scripts, inactive, that a user lacks. */
static enum err complete_account(struct restore *restore, const json_t *tree)
{
	json_t *records = json_array();
	json_t *record;

	FIELD_EACH (json_object_get(tree, "records"), record) {
		const char *kind = field_string(record, "kind");

		/* The "user" record only tells the cluster who this is. */
		if (strcmp(kind, "script") == 0 ||
		    (strcmp(kind, "app_password") == 0 &&
		     restore->with_credentials && !restore->into) ||
		    (strcmp(kind, "two_factor") == 0 && !restore->into) ||
		    (strcmp(kind, "legal_hold") == 0 && !restore->into) ||
		    (strcmp(kind, "user") == 0 && !restore->into))
			json_array_append(records, record);
	}
	return restore_records(restore, records, false);
}

static enum err send_one(struct restore *restore, const json_t *records,
			 size_t n, bool overwrite)
{
	return restore_records(restore,
			       json_pack("[O]", json_array_get(records, n)),
			       overwrite);
}

/* Once the user exists, a refused record does not keep the others away. */
static enum err send_all(struct restore *restore, json_t *records)
{
	enum err err = send_one(restore, records, 0, true);

	CRASH_POINT("restore_account_added");
	if (err)
		return err;
	err = restore_records(restore, json_incref(records), true);
	if (!restore_is_refusal(err))
		return err;
	err = ERR_NONE;
	for (size_t n = 1; !err && n < json_array_size(records); n++)
		err = restore_pass_refusal(restore,
					   send_one(restore, records, n, true));
	return err;
}

static enum err add_account(struct restore *restore, const json_t *tree)
{
	json_t *records = json_object_get(tree, "records");
	const json_t *account = json_array_get(records, 0);
	const char *user = field_string(tree, "user");
	json_t *shares = shares_of(restore, tree);
	struct buf mark = { 0 };
	enum err err;

	restore->rights_damaged = restore->shares_partial;
	restore_add_mark(restore, tree, &mark);
	err = restore_setting(restore, buf_cstr(&mark), user);
	if (!err)
		err = restore_check_memberships(restore, records);
	if (!err)
		err = send_all(restore, records);
	FIELD_EACH_KEY (shares, it)
		if (!err)
			err = restore_pass_refusal(
				restore,
				restore_share(restore, tree,
					      json_object_iter_key(it)));
	if (!err && restore->rights_damaged && !restore->skips_damaged)
		(void)tell("%s stays unfinished: repeat the command with "
			   "another copy of the backup, or with --skip-damaged",
			   user);
	else if (!err)
		err = restore_setting(restore, buf_cstr(&mark), "");
	buf_fini(&mark);
	if (err || restore->dry)
		return err;
	if (restore_is_only_data(restore))
		(void)tell("%s is dormant, without passwords and administrator "
			   "rights; see `murderctl user set --wake`, or repeat "
			   "the command with --with-credentials",
			   user);
	else if (field_flag(account, "admin") || field_flag(account, "proxy"))
		(void)tell("%s is an administrator or proxy again, with the "
			   "password of the snapshot",
			   user);
	return err;
}

enum err restore_account(struct restore *restore, const json_t *tree,
			 bool one_mailbox)
{
	json_t *records = json_object_get(tree, "records");
	const char *user = field_string(tree, "user");
	uint64_t id = field_number(tree, "id");
	struct id_key key = id_key_of(id);
	json_t *person;
	enum err err = restore_person(restore, id, &person);
	bool exists = field_flag(person, "exists");

	if (err || (exists && one_mailbox))
		return err;
	if (one_mailbox) {
		(void)tell("the user %s does not exist; leave out %s, "
			   "or name another user with --into",
			   user, restore->to ? "--to" : "--mailbox");
		return ERR_NOTFOUND;
	}
	field_set_number(json_array_get(records, 0), "id", id);
	if (exists && !restore->whole && !field_flag(person, "unfinished") &&
	    !(field_flag(person, "dormant") && !restore_is_only_data(restore) &&
	      !restore->into))
		return complete_account(restore, tree);
	progress_add(&restore->progress, 0, user);
	/* Only that tells the cluster who an account of its set-up is. */
	if (restore->whole && exists)
		err = send_one(restore, records, 0, false);
	if (!err)
		err = restore->whole
			      ? restore_records(restore, json_incref(records),
						true)
			      : add_account(restore, tree);
	if (err) /* the user may exist or not */
		json_object_del(restore->people, key.text);
	else
		json_object_set_new(person, "exists", json_true());
	if (restore->dry && !exists && !err)
		restore_note_plan(restore, json_pack("{s:s}", "user", user));
	restore->users += !exists && !err;
	return err;
}

/*
 * Applies BACKEND_PUT, BACKEND_DROP and ACCOUNT_SET. Each refuses before it
 * writes anything.
 */
#include "base/feature/feature.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/migration/backend_row.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/accounts/user_events.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/migration/old_copy.h"

/* ---- BACKEND_PUT ---- */

static enum err put_check(struct directory_apply *a,
			  const struct directory_backend *backend)
{
	struct directory_backend other;
	bool exists = directory_backend_find(a->txn, backend->name, &other);

	if (backend->epoch == 0 && exists)
		return ERR_EXISTS;
	if (backend->epoch != 0 && !exists)
		return ERR_NOTFOUND;
	if (exists && backend->epoch != other.epoch)
		return ERR_STALE;
	if (!exists && store_count(a->txn, DIRECTORY_TABLE_BACKEND) >=
			       DIRECTORY_BACKENDS_MAX)
		return ERR_LIMIT;
	if (backend->is_default && directory_backend_default(a->txn, &other) &&
	    !slice_eq_nocase(other.name, backend->name))
		return ERR_INUSE;
	return ERR_NONE;
}

void directory_backend_put_fields(struct codec *codec,
				  struct directory_backend_put *command)
{
	directory_backend_fields(codec, &command->backend);
	codec_show_text(codec, "name", command->backend.name);
	codec_show_text(codec, "imap", command->backend.imap);
	codec_show_text(codec, "lmtp", command->backend.lmtp);
	codec_show_flag(codec, "default", command->backend.is_default);
}

enum err directory_apply_backend_put(struct directory_apply *a,
				     struct directory_backend_put *command)
{
	enum err err = put_check(a, &command->backend);

	if (err)
		return err;
	command->backend.epoch = a->at->index;
	directory_backend_row_put(a->txn, a->scratch, &command->backend);
	return ERR_NONE;
}

/* ---- BACKEND_DROP ---- */

static bool has_users(struct store_txn *txn, struct slice name)
{
	struct directory_account account;
	struct directory_walk walk;
	bool found = false;

	directory_account_walk(&walk, txn, SLICE_NONE);
	while (!found && directory_account_next(&walk, &account))
		found = slice_eq_nocase(account.backend, name);
	directory_walk_end(&walk);
	return found;
}

static bool has_migrations(struct store_txn *txn, struct slice name)
{
	struct directory_migration migration;
	struct directory_walk walk;
	bool found = false;

	directory_migration_walk(&walk, txn, SLICE_NONE);
	while (!found && directory_migration_next(&walk, &migration))
		found = slice_eq_nocase(migration.from, name);
	directory_walk_end(&walk);
	return found;
}

void directory_backend_drop_fields(struct codec *codec,
				   struct directory_backend_drop *command)
{
	directory_backend_name_field(shown_as(codec, "name"), &command->name);
}

enum err directory_apply_backend_drop(struct directory_apply *a,
				      struct directory_backend_drop *command)
{
	struct directory_backend backend;

	if (!directory_backend_find(a->txn, command->name, &backend))
		return ERR_NOTFOUND;
	if (has_users(a->txn, command->name) ||
	    has_migrations(a->txn, command->name))
		return ERR_INUSE;
	directory_backend_row_del(a->txn, command->name);
	old_copies_retire(a, command->name);
	return ERR_NONE;
}

/* ---- ACCOUNT_SET ---- */

static bool has(const struct directory_account_set *command, unsigned field)
{
	return (command->fields & field) != 0;
}

static void old_login_edit(struct directory_apply *a,
			   const struct directory_account_set *command,
			   struct directory_old_login *login)
{
	if (has(command, DIRECTORY_ACCOUNT_OLD_LOGIN))
		*login = command->account.old_login;
	login->backend = arena_slice(a->arena, login->backend);
	login->address = arena_slice(a->arena, login->address);
	login->user = arena_slice(a->arena, login->user);
}

/* Sets the fields that the command names, with slices in the arena. */
static enum err account_edit(struct directory_apply *a,
			     const struct directory_account_set *command,
			     struct directory_account *account)
{
	struct directory_backend backend = { 0 };

	if (has(command, DIRECTORY_ACCOUNT_BACKEND)) {
		if (command->account.backend.len > 0 &&
		    !directory_backend_find(a->txn, command->account.backend,
					    &backend))
			return ERR_NONEXISTENT_PARENT;
		account->backend = backend.name;
	}
	account->backend = arena_slice(a->arena, account->backend);
	old_login_edit(a, command, &account->old_login);
	if (has(command, DIRECTORY_ACCOUNT_PROXY))
		account->proxy = command->account.proxy;
	if (has(command, DIRECTORY_ACCOUNT_ADMIN))
		account->admin = command->account.admin;
	return ERR_NONE;
}

/* Gives a user who returns from a backend an INBOX, unless one exists. */
static enum err add_inbox(struct directory_apply *a,
			  struct directory_user *user,
			  const struct default_folders *folders)
{
	const struct directory_place place = { .personal = true,
					       .group = user->group,
					       .root = user->id };
	const struct acl_entry owner = { .identifier = user->name,
					 .rights = RIGHTS_ALL };
	struct directory_mailbox mailbox;
	struct buf inbox = { 0 };
	struct buf acl = { 0 };
	enum err err = ERR_NONE;

	names_add_inbox(user->name, &inbox);
	acl_add_entry(&owner, &acl);
	if (directory_mailbox_find(a->txn, buf_slice(&inbox), &mailbox)) {
		/* It is local, or MUPDATE says where it is. */
	} else if (!directory_uidvalidity_left(a, 1)) {
		err = ERR_LIMIT;
	} else {
		(void)directory_mailbox_make(a, &place, buf_slice(&inbox),
					     buf_slice(&acl));
		user->mailboxes++;
		directory_user_put(a->txn, a->scratch, user);
		default_folders_make(a, user->name, folders);
	}
	buf_fini(&inbox);
	buf_fini(&acl);
	return err;
}

static enum err change_account(struct directory_apply *a,
			       const struct directory_account_set *command,
			       struct directory_user *user)
{
	struct directory_account account;
	struct slice before;
	bool was_assigned;
	enum err err;

	directory_account_get(a->txn, user->name, &account);
	before = account.backend;
	was_assigned = before.len > 0;
	err = account_edit(a, command, &account);
	if (err)
		return err;
	if (!slice_eq_nocase(before, account.backend) &&
	    directory_user_is_migrating(a->txn, user->name))
		return ERR_INUSE;
	if (account.backend.len > 0 && legal_hold_is_on(a->txn, user->id))
		return ERR_HELD;
	if (!was_assigned && account.backend.len > 0 && user->mailboxes > 0 &&
	    !has(command, DIRECTORY_ACCOUNT_HIDE))
		return ERR_HASCHILDREN;
	if (was_assigned && account.backend.len == 0)
		err = add_inbox(a, user, &command->folders);
	if (err)
		return err;
	directory_account_row_put(a->txn, a->scratch, &account);
	directory_event(a, DIRECTORY_EVENT_USER, user->id, user->name);
	user_event(a, EVENT_USER_CHANGED, user);
	return ERR_NONE;
}

static enum err add_account(struct directory_apply *a,
			    const struct directory_account_set *command)
{
	struct directory_account account = { .user = command->account.user };
	const struct directory_user_add login = {
		.name = account.user,
		.keys = command->keys,
		.enabled = true,
	};
	enum err err = account_edit(a, command, &account);

	if (!err && account.backend.len == 0 &&
	    !has(command, DIRECTORY_ACCOUNT_LEARN))
		err = ERR_NOTFOUND;
	if (command->keys.iterations > 0)
		account.learned = 1;
	if (!err)
		err = directory_login_insert(a, &login);
	if (!err)
		directory_account_row_put(a->txn, a->scratch, &account);
	return err;
}

static enum err learn_keys(struct directory_apply *a,
			   const struct directory_account_set *command,
			   struct directory_user *user)
{
	uint32_t version = user->keys.version;
	struct directory_account account;

	if (version != command->keys.version)
		return ERR_STALE;
	user->keys = command->keys;
	user->keys.version = version + 1;
	directory_account_get(a->txn, user->name, &account);
	account.backend = arena_slice(a->arena, account.backend);
	account.learned = user->keys.version;
	account.old_login.refused = false;
	old_login_edit(a, command, &account.old_login);
	directory_account_row_put(a->txn, a->scratch, &account);
	directory_user_put(a->txn, a->scratch, user);
	directory_event(a, DIRECTORY_EVENT_USER, user->id, user->name);
	return ERR_NONE;
}

void directory_account_set_fields(struct codec *codec,
				  struct directory_account_set *command)
{
	user_name_field(shown_as(codec, "name"), &command->account.user);
	codec_bits(codec, &command->fields,
		   DIRECTORY_ACCOUNT_BACKEND | DIRECTORY_ACCOUNT_PROXY |
			   DIRECTORY_ACCOUNT_ADMIN | DIRECTORY_ACCOUNT_HIDE |
			   DIRECTORY_ACCOUNT_LEARN |
			   DIRECTORY_ACCOUNT_OLD_LOGIN);
	directory_backend_name_field(codec, &command->account.backend);
	codec_bool(codec, &command->account.proxy);
	codec_bool(codec, &command->account.admin);
	if ((command->fields & DIRECTORY_ACCOUNT_OLD_LOGIN) != 0)
		directory_old_login_fields(codec, &command->account.old_login);
	if ((command->fields & DIRECTORY_ACCOUNT_LEARN) != 0)
		directory_keys_fields(codec, &command->keys);
	default_folders_field(codec, &command->folders);
	if (has(command, DIRECTORY_ACCOUNT_BACKEND))
		codec_show_text(codec, "backend", command->account.backend);
	if (has(command, DIRECTORY_ACCOUNT_PROXY))
		codec_show_flag(codec, "proxy", command->account.proxy);
	if (has(command, DIRECTORY_ACCOUNT_ADMIN))
		codec_show_flag(codec, "admin", command->account.admin);
	if (has(command, DIRECTORY_ACCOUNT_LEARN))
		codec_show_flag(codec, "learned", true);
	if (has(command, DIRECTORY_ACCOUNT_OLD_LOGIN))
		codec_show_text(codec, "old_backend",
				command->account.old_login.backend);
}

enum err directory_apply_account_set(struct directory_apply *a,
				     struct directory_account_set *command)
{
	struct directory_user user;
	enum err err;

	if (has(command, DIRECTORY_ACCOUNT_OLD_LOGIN) &&
	    !level_has(a->counters.feature_level, FEATURE_OLD_LOGIN))
		return ERR_SYNTAX;
	err = default_folders_check(a, &command->folders);
	if (err)
		return err;
	if (!directory_take_user(a, command->account.user, &user))
		return add_account(a, command);
	if (has(command, DIRECTORY_ACCOUNT_LEARN))
		return learn_keys(a, command, &user);
	return change_account(a, command, &user);
}

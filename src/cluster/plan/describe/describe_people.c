/*
 * The commands of people.h as JSON.
 */
#include "cluster/plan/describe/describe_people.h"

#include "base/text/json.h"
#include "cluster/directory/migration/old_copy.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/receipt.h"
#include "cluster/directory/secrets/secrets.h"
#include "cluster/directory/undo/undo.h"

static void put_list(struct buf *out, const char *key, struct slice list)
{
	struct slice name;

	json_array_begin(out, key);
	while (people_list_next(&list, &name))
		json_text(out, NULL, name);
	json_array_end(out);
}

/* In a log dump, "group" is already the key of the Raft group. */
static const char *roster_key(enum roster_kind kind)
{
	return kind == ROSTER_GROUP ? "acl_group" : roster_kind_name(kind);
}

enum err describe_roster_edit(struct slice body, struct arena *arena unused_arg,
			      struct buf *out)
{
	struct directory_roster_edit command;
	enum err err = directory_roster_edit_decode(body, &command);

	if (err)
		return err;
	json_text(out, roster_key(command.kind), command.name);
	put_list(out, command.add ? "add" : "remove", command.users);
	return ERR_NONE;
}

enum err describe_roster_sync(struct slice body, struct arena *arena unused_arg,
			      struct buf *out)
{
	struct directory_roster_sync command;
	enum err err = directory_roster_sync_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.user);
	put_list(out, command.kind == ROSTER_ALIAS ? "aliases" : "groups",
		 command.names);
	return ERR_NONE;
}

enum err describe_secrets_edit(struct slice body,
			       struct arena *arena unused_arg, struct buf *out)
{
	static const char *const actions[] = {
		[SECRETS_NEW_KEY] = "new_key", [SECRETS_HOLD] = "hold",
		[SECRETS_LOSE] = "lose",       [SECRETS_RELEASE] = "release",
		[SECRETS_SEAL] = "seal",
	};
	struct directory_secrets_edit command;
	enum err err = directory_secrets_edit_decode(body, &command);

	if (err)
		return err;
	json_text(out, "action", slice_str(actions[command.action]));
	if (command.action != SECRETS_SEAL)
		json_number(out, "holder", command.node);
	return ERR_NONE;
}

enum err describe_profile_edit(struct slice body,
			       struct arena *arena unused_arg, struct buf *out)
{
	static const char *const actions[] = {
		[PROFILE_SET] = "set",
		[PROFILE_ADD] = "add",
		[PROFILE_REVOKE] = "revoke",
		[PROFILE_NOTE_USE] = "note_use",
		[PROFILE_PASSWORD] = "password",
		[PROFILE_REVOKE_ALL] = "revoke_all",
		[PROFILE_RESTORE_BEGIN] = "restore_begin",
		[PROFILE_RESTORE_END] = "restore_end",
		[PROFILE_BIND] = "bind",
		[PROFILE_STANDING] = "standing",
		[PROFILE_FACTOR_ON] = "two_factor_on",
		[PROFILE_FACTOR_RESET] = "two_factor_reset",
		[PROFILE_FACTOR_LOGIN] = "two_factor_login",
		[PROFILE_FACTOR_RENEW] = "two_factor_renew",
		[PROFILE_FACTOR_OFF] = "two_factor_off",
	};
	struct directory_profile_edit command;
	enum err err = directory_profile_edit_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.owner.name);
	json_text(out, "action", slice_str(actions[command.action]));
	return ERR_NONE;
}

enum err describe_groups_change(struct slice body,
				struct arena *arena unused_arg, struct buf *out)
{
	struct directory_groups_change command;
	enum err err = directory_groups_change_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.user);
	put_list(out, "joined", command.joined);
	put_list(out, "left", command.left);
	return ERR_NONE;
}

enum err describe_domain_set(struct slice body, struct arena *arena unused_arg,
			     struct buf *out)
{
	struct directory_domain_set command;
	enum err err = directory_domain_set_decode(body, &command);

	if (err)
		return err;
	json_text(out, command.add ? "add" : "remove", command.name);
	return ERR_NONE;
}

enum err describe_user_rename(struct slice body, struct arena *arena unused_arg,
			      struct buf *out)
{
	struct directory_user_rename command;
	enum err err = directory_user_rename_decode(body, &command);

	if (err)
		return err;
	json_text(out, "from", command.from);
	json_text(out, "to", command.to);
	return ERR_NONE;
}

enum err describe_logins_note(struct slice body, struct arena *arena unused_arg,
			      struct buf *out)
{
	struct directory_logins_note command;
	enum err err = directory_logins_note_decode(body, &command);

	if (err)
		return err;
	put_list(out, "users", command.users);
	return ERR_NONE;
}

enum err describe_user_undelete(struct slice body,
				struct arena *arena unused_arg, struct buf *out)
{
	struct directory_user_undelete command;
	enum err err = directory_user_undelete_decode(body, &command);

	if (!err)
		json_number(out, "intent", command.intent);
	return err;
}

enum err describe_user_restore(struct slice body,
			       struct arena *arena unused_arg, struct buf *out)
{
	struct directory_user_restore command;
	enum err err = directory_user_restore_decode(body, &command);

	if (!err)
		json_number(out, "backup_id", command.backup_id);
	return err;
}

enum err describe_roster_rejoin(struct slice body,
				struct arena *arena unused_arg, struct buf *out)
{
	struct directory_roster_rejoin command;
	enum err err = directory_roster_rejoin_decode(body, &command);

	if (!err)
		json_text(out, roster_key(command.entry.kind),
			  command.entry.name);
	return err;
}

enum err describe_denial_park(struct slice body, struct arena *arena unused_arg,
			      struct buf *out)
{
	struct directory_denial_park command;
	enum err err = directory_denial_park_decode(body, &command);

	if (!err)
		json_number(out, "mailbox", command.mailbox);
	return err;
}

enum err describe_rights_park(struct slice body, struct arena *arena unused_arg,
			      struct buf *out)
{
	struct directory_rights_park command;
	enum err err = directory_rights_park_decode(body, &command);

	if (!err)
		json_text(out, "identifier", command.identifier);
	return err;
}

enum err describe_receipts(struct slice body, struct arena *arena unused_arg,
			   struct buf *out)
{
	struct directory_receipts command;
	enum err err = directory_receipts_decode(body, &command);

	if (!err)
		json_number(out, "stored", command.stored_count);
	return err;
}

enum err describe_old_copy_put(struct slice body,
			       struct arena *arena unused_arg, struct buf *out)
{
	struct directory_old_copy_put command;
	enum err err = directory_old_copy_put_decode(body, &command);

	if (err)
		return err;
	json_text(out, "top", command.copy.top);
	json_text(out, "backend", command.copy.backend);
	json_number(out, "part", command.part);
	if (command.adds)
		json_number(out, "adds_to", command.copy.root);
	return ERR_NONE;
}

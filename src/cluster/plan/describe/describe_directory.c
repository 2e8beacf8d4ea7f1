/*
 * The fields of the directory's commands as JSON.
 */
#include "base/text/json.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/plan/describe/describe_adopt.h"
#include "cluster/plan/describe/describe_annotate.h"
#include "cluster/plan/describe/describe_dav.h"
#include "cluster/plan/describe/describe_fields.h"
#include "cluster/plan/describe/describe_people.h"
#include "cluster/plan/describe/describe_scripts.h"

static enum err undelete(struct slice body, struct arena *arena unused_arg,
			 struct buf *out)
{
	struct directory_undelete command;
	enum err err = directory_undelete_decode(body, &command);

	if (err)
		return err;
	json_number(out, "intent", command.intent);
	json_text(out, "name", command.name);
	return ERR_NONE;
}

static enum err purge_now(struct slice body, struct arena *arena unused_arg,
			  struct buf *out)
{
	struct directory_purge command;
	enum err err = directory_purge_decode(body, &command);

	if (!err)
		json_number(out, "intent", command.intent);
	return err;
}

static enum err create(struct slice body, struct arena *arena unused_arg,
		       struct buf *out)
{
	struct directory_create command;
	enum err err = directory_create_decode(body, &command);

	if (!err)
		json_text(out, "name", command.name);
	return err;
}

static enum err remove_name(struct slice body, struct arena *arena unused_arg,
			    struct buf *out)
{
	struct directory_delete command;
	enum err err = directory_delete_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.name);
	json_number(out, "mailbox", command.id);
	return ERR_NONE;
}

static enum err rename_tree(struct slice body, struct arena *arena unused_arg,
			    struct buf *out)
{
	struct directory_rename command;
	enum err err = directory_rename_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.from);
	json_text(out, "to", command.to);
	json_number(out, "mailbox", command.id);
	return ERR_NONE;
}

static enum err set_acl(struct slice body, struct arena *arena unused_arg,
			struct buf *out)
{
	struct directory_set_acl command;
	enum err err = directory_set_acl_decode(body, &command);

	if (err)
		return err;
	json_number(out, "mailbox", command.id);
	json_text(out, "identifier", command.entry.identifier);
	return ERR_NONE;
}

static enum err quarantine(struct slice body, struct arena *arena unused_arg,
			   struct buf *out)
{
	struct directory_quarantine command;
	enum err err = directory_quarantine_decode(body, &command);

	if (err)
		return err;
	json_number(out, "mailbox", command.id);
	json_flag(out, "on", command.how != DIRECTORY_BRING_BACK);
	return ERR_NONE;
}

static enum err user_add(struct slice body, struct arena *arena unused_arg,
			 struct buf *out)
{
	struct directory_user_add command;
	enum err err = directory_user_add_decode(body, &command);

	if (!err)
		json_text(out, "name", command.name);
	return err;
}

static enum err user_set(struct slice body, struct arena *arena unused_arg,
			 struct buf *out)
{
	struct directory_user_set command;
	enum err err = directory_user_set_decode(body, &command);

	if (!err)
		json_text(out, "name", command.name);
	return err;
}

static enum err user_remove(struct slice body, struct arena *arena unused_arg,
			    struct buf *out)
{
	struct directory_user_remove command;
	enum err err = directory_user_remove_decode(body, &command);

	if (!err)
		json_text(out, "name", command.name);
	return err;
}

static enum err member_add(struct slice body, struct arena *arena unused_arg,
			   struct buf *out)
{
	struct directory_member_add command;
	enum err err = directory_member_add_decode(body, &command);

	if (!err)
		json_text(out, "name", command.member.name);
	return err;
}

static enum err member_set(struct slice body, struct arena *arena unused_arg,
			   struct buf *out)
{
	struct directory_member_set command;
	enum err err = directory_member_set_decode(body, &command);

	if (err)
		return err;
	json_number(out, "member", command.member.node);
	json_number(out, "fields", command.fields);
	if (command.fields & DIRECTORY_MEMBER_STATE)
		json_number(out, "state", command.member.state);
	return ERR_NONE;
}

/* Neither a token's hash nor its secret: who has that may join. */
static enum err token_put(struct slice body, struct arena *arena unused_arg,
			  struct buf *out)
{
	struct directory_token_put command;
	enum err err = directory_token_put_decode(body, &command);

	if (!err)
		json_text(out, "name", command.token.name);
	return err;
}

static enum err join(struct slice body, struct arena *arena unused_arg,
		     struct buf *out)
{
	struct directory_join command;
	enum err err = directory_join_decode(body, &command);

	if (!err)
		json_text(out, "name", command.name);
	return err;
}

static enum err feature_raise(struct slice body, struct arena *arena unused_arg,
			      struct buf *out)
{
	struct directory_feature_raise command;
	enum err err = directory_feature_raise_decode(body, &command);

	if (!err)
		json_number(out, "level", command.level);
	return err;
}

static enum err group_put(struct slice body, struct arena *arena unused_arg,
			  struct buf *out)
{
	struct directory_group_put command;
	enum err err = directory_group_put_decode(body, &command);

	if (err)
		return err;
	json_flag(out, "add", command.add);
	json_number(out, "of", command.group.group);
	json_number(out, "epoch", command.group.epoch);
	return ERR_NONE;
}

static enum err intent_step(struct slice body, struct arena *arena unused_arg,
			    struct buf *out)
{
	struct directory_intent_step command;
	enum err err = directory_intent_step_decode(body, &command);

	if (err)
		return err;
	json_number(out, "intent", command.id);
	json_flag(out, "done", command.end);
	return ERR_NONE;
}

static enum err move_user(struct slice body, struct arena *arena unused_arg,
			  struct buf *out)
{
	static const char *const actions[] = { "begin", "take", "progress",
					       "switch", "abort" };
	struct directory_move_user command;
	enum err err = directory_move_user_decode(body, &command);

	if (err)
		return err;
	json_text(out, "action", slice_str(actions[command.action - 1]));
	if (command.action == DIRECTORY_MOVE_BEGIN) {
		json_text(out, "name", command.name);
		json_number(out, "target", command.group);
	} else {
		json_number(out, "intent", command.id);
	}
	return ERR_NONE;
}

static enum err move_shared(struct slice body, struct arena *arena unused_arg,
			    struct buf *out)
{
	struct directory_move_shared command;
	enum err err = directory_move_shared_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.name);
	json_number(out, "target", command.group);
	return ERR_NONE;
}

static enum err move_folders(struct slice body, struct arena *arena unused_arg,
			     struct buf *out)
{
	struct directory_move_folders command;
	enum err err = directory_move_folders_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.rename.from);
	json_text(out, "to", command.rename.to);
	json_number(out, "deleted", command.deleted);
	return ERR_NONE;
}

static enum err foreign_put(struct slice body, struct arena *arena unused_arg,
			    struct buf *out)
{
	static const char *const changes[] = {
		[DIRECTORY_FOREIGN_RESERVE] = "reserve",
		[DIRECTORY_FOREIGN_ACTIVATE] = "activate",
		[DIRECTORY_FOREIGN_DEACTIVATE] = "deactivate",
	};
	struct directory_foreign_put command;
	enum err err = directory_foreign_put_decode(body, &command);

	if (err)
		return err;
	json_text(out, "change", slice_str(changes[command.change]));
	json_text(out, "name", command.name);
	json_text(out, "location", command.location);
	json_text(out, "by", command.user);
	return ERR_NONE;
}

static enum err foreign_drop(struct slice body, struct arena *arena unused_arg,
			     struct buf *out)
{
	struct directory_foreign_drop command;
	enum err err = directory_foreign_drop_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.name);
	json_text(out, "by", command.user);
	return ERR_NONE;
}

static enum err grant_put(struct slice body, struct arena *arena unused_arg,
			  struct buf *out)
{
	struct directory_grant_put command;
	enum err err = directory_grant_put_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.grant.user);
	json_text(out, "servers", command.grant.servers);
	return ERR_NONE;
}

static enum err grant_drop(struct slice body, struct arena *arena unused_arg,
			   struct buf *out)
{
	struct directory_grant_drop command;
	enum err err = directory_grant_drop_decode(body, &command);

	if (!err)
		json_text(out, "name", command.user);
	return err;
}

static enum err foreign_load(struct slice body, struct arena *arena unused_arg,
			     struct buf *out)
{
	struct directory_foreign_load command;
	enum err err = directory_foreign_load_decode(body, &command);

	if (!err)
		json_number(out, "names", command.count);
	return err;
}

/* Never the password. */
static enum err backend_put(struct slice body, struct arena *arena unused_arg,
			    struct buf *out)
{
	struct directory_backend_put command;
	enum err err = directory_backend_put_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.backend.name);
	json_text(out, "imap", command.backend.imap);
	json_text(out, "lmtp", command.backend.lmtp);
	json_flag(out, "default", command.backend.is_default);
	return ERR_NONE;
}

static enum err backend_drop(struct slice body, struct arena *arena unused_arg,
			     struct buf *out)
{
	struct directory_backend_drop command;
	enum err err = directory_backend_drop_decode(body, &command);

	if (!err)
		json_text(out, "name", command.name);
	return err;
}

static enum err account_set(struct slice body, struct arena *arena unused_arg,
			    struct buf *out)
{
	struct directory_account_set command;
	enum err err = directory_account_set_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.account.user);
	if (command.fields & DIRECTORY_ACCOUNT_BACKEND)
		json_text(out, "backend", command.account.backend);
	if (command.fields & DIRECTORY_ACCOUNT_PROXY)
		json_flag(out, "proxy", command.account.proxy);
	if (command.fields & DIRECTORY_ACCOUNT_ADMIN)
		json_flag(out, "admin", command.account.admin);
	if (command.fields & DIRECTORY_ACCOUNT_LEARN)
		json_flag(out, "learned", true);
	if (command.fields & DIRECTORY_ACCOUNT_OLD_LOGIN)
		json_text(out, "old_backend",
			  command.account.old_login.backend);
	return ERR_NONE;
}

#define ROW(kind, number, level, space, x, describe, ...) { number, describe },

const struct describe_row describe_directory_rows[] = { DIRECTORY_COMMAND_LIST(
	ROW){ 0 } };

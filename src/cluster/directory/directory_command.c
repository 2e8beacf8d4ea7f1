/*
 * The directory's commands and results as octets.
 *
 * One function a command names its fields and limits for both directions
 * (codec.h); the macro below makes its encoder, its decoder and its check.
 * Failures: a value above its limit or out of its range, and octets that no
 * encoder makes.
 */
#include "cluster/directory/directory_command.h"

#include "base/panic.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/migration/backend_row.h"
#include "cluster/directory/mailboxes/collection.h"
#include "cluster/directory/directory_codec.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/directory_result.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/foreign_limits.h"
#include "cluster/directory/migration/migration_row.h"
#include "cluster/directory/migration/old_copy.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/secrets/secrets.h"
#include "cluster/directory/accounts/uidls.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/receipt.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/events/event_queue.h"

/* ---- fields that several have ---- */

static void mailbox_name(struct codec *codec, struct slice *name)
{
	codec_bytes(codec, name, NAMES_MAILBOX_MAX);
	if (codec->err == ERR_NONE)
		codec_check(codec, names_check(*name));
}

/* A name that may exist, whoever made it. */
static void any_name(struct codec *codec, struct slice *name)
{
	codec_bytes(codec, name, NAMES_MAILBOX_MAX);
	if (codec->err == ERR_NONE)
		codec_check(codec, names_check_foreign(*name));
}

static void user_name(struct codec *codec, struct slice *name)
{
	codec_bytes(codec, name, NAMES_USER_MAX);
	if (codec->err == ERR_NONE)
		codec_check(codec, names_check_user(*name));
}

static void identifier_name(struct codec *codec, struct slice *identifier)
{
	codec_bytes(codec, identifier, NAMES_IDENTIFIER_MAX);
	if (codec->err == ERR_NONE)
		codec_check(codec, acl_check_identifier(*identifier));
}

static void access_list(struct codec *codec, struct slice *acl)
{
	codec_bytes(codec, acl, ACL_MAX);
	if (codec->err == ERR_NONE)
		codec_check(codec, acl_check(*acl));
}

static void rights_field(struct codec *codec, uint32_t *rights)
{
	codec_var32(codec, rights);
	if ((*rights & ~RIGHTS_ALL) != 0)
		codec_fail(codec, ERR_INVALID);
}

/* ---- commands ---- */

#define MEMBER_FIELDS_ALL                                              \
	(DIRECTORY_MEMBER_ROLES | DIRECTORY_MEMBER_ZONE |              \
	 DIRECTORY_MEMBER_WEIGHT | DIRECTORY_MEMBER_STATE |            \
	 DIRECTORY_MEMBER_ADDRESSES | DIRECTORY_MEMBER_FEATURE_LEVEL | \
	 DIRECTORY_MEMBER_KEYS)

/* The last fields of a command. They take no bytes if both are 0. */
static void placement_fields(struct codec *codec, uint8_t *privacy,
			     uint64_t *parent)
{
	const uint8_t has_parent = 1 << 4;
	uint8_t bits = *privacy | (*parent != 0 ? has_parent : 0);

	if (codec_decodes(codec) ? codec->in.rest.len == 0 : bits == 0)
		return;
	codec_bits(codec, &bits,
		   DIRECTORY_PRIVATE_TOP | DIRECTORY_PRIVATE_SUPERIORS |
			   DIRECTORY_PRIVATE_ALL | DIRECTORY_NO_SUPERIORS |
			   DIRECTORY_BOUNDED | DIRECTORY_NO_ANYONE |
			   has_parent);
	*privacy = bits & (uint8_t)~has_parent;
	if (bits & has_parent)
		codec_var64(codec, parent);
	if (bits == 0 || ((bits & has_parent) && *parent == 0))
		codec_fail(codec, ERR_SYNTAX);
}

static void create_fields(struct codec *codec, struct directory_create *command)
{
	mailbox_name(codec, &command->name);
	codec_u8(codec, &command->special_use);
	access_list(codec, &command->acl);
	codec_var32(codec, &command->group);
	codec_var32(codec, &command->mailboxes_max);
	placement_fields(codec, &command->privacy, &command->parent);
}

static void delete_fields(struct codec *codec, struct directory_delete *command)
{
	any_name(codec, &command->name);
	codec_var64(codec, &command->id);
	codec_var64(codec, &command->keep_ms);
	if (codec_decodes(codec) ? codec->in.rest.len == 0
				 : !command->was_empty)
		return;
	codec_bool(codec, &command->was_empty);
	if (!command->was_empty || command->keep_ms == 0)
		codec_fail(codec, ERR_SYNTAX);
}

static void undelete_fields(struct codec *codec,
			    struct directory_undelete *command)
{
	codec_var64(codec, &command->intent);
	if (codec_decodes(codec) ? codec->in.rest.len > 0
				 : command->name.len > 0)
		mailbox_name(codec, &command->name);
}

static void purge_fields(struct codec *codec, struct directory_purge *command)
{
	codec_var64(codec, &command->intent);
}

static void rename_fields(struct codec *codec, struct directory_rename *command)
{
	any_name(codec, &command->from);
	mailbox_name(codec, &command->to);
	codec_var64(codec, &command->id);
	placement_fields(codec, &command->privacy, &command->parent);
}

static void move_folders_fields(struct codec *codec,
				struct directory_move_folders *command)
{
	codec_bytes(codec, &command->actor, NAMES_USER_MAX);
	codec_var64(codec, &command->deleted);
	rename_fields(codec, &command->rename);
}

static void set_acl_fields(struct codec *codec,
			   struct directory_set_acl *command)
{
	unsigned change = command->change;

	codec_var64(codec, &command->id);
	identifier_name(codec, &command->entry.identifier);
	codec_bool(codec, &command->entry.negative);
	rights_field(codec, &command->entry.rights);
	codec_choice(codec, &change, ACL_REPLACE, ACL_REMOVE);
	command->change = (enum acl_change)change;
	codec_added_flag(codec, &command->bounded);
}

static void set_use_fields(struct codec *codec,
			   struct directory_set_use *command)
{
	codec_var64(codec, &command->id);
	codec_u8(codec, &command->special_use);
}

static void subscribe_fields(struct codec *codec,
			     struct directory_subscribe *command)
{
	user_name(codec, &command->user);
	any_name(codec, &command->name);
	codec_bool(codec, &command->subscribed);
}

/* It is optional, and begins with a zero, which no list of folders does. */
static void new_profile_fields(struct codec *codec,
			       struct directory_user_add *command)
{
	uint8_t mark = 0;

	if (codec_decodes(codec))
		command->has_profile = codec->in.rest.len > 0 &&
				       codec->in.rest.data[0] == mark;
	if (!command->has_profile)
		return;
	codec_u8(codec, &mark);
	codec_bytes(codec, &command->full_name, PROFILE_FULL_NAME_MAX);
	codec_u8(codec, &command->disabled);
	if (command->disabled & ~PROTOCOLS_ALL)
		codec_fail(codec, ERR_INVALID);
}

static void user_add_fields(struct codec *codec,
			    struct directory_user_add *command)
{
	user_name(codec, &command->name);
	directory_keys_fields(codec, &command->keys);
	directory_user_state_field(codec, &command->enabled, &command->no_login,
				   &command->dormant);
	codec_var32(codec, &command->group);
	codec_var64(codec, &command->quota_octets);
	codec_var64(codec, &command->quota_messages);
	new_profile_fields(codec, command);
	default_folders_field(codec, &command->folders);
}

static void user_set_fields(struct codec *codec,
			    struct directory_user_set *command)
{
	user_name(codec, &command->name);
	codec_bits(codec, &command->fields,
		   DIRECTORY_USER_KEYS | DIRECTORY_USER_ENABLED |
			   DIRECTORY_USER_QUOTA | DIRECTORY_USER_UPGRADE |
			   DIRECTORY_USER_NO_LOGIN | DIRECTORY_USER_DORMANT);
	directory_keys_fields(codec, &command->keys);
	directory_user_state_field(codec, &command->enabled, &command->no_login,
				   &command->dormant);
	codec_var64(codec, &command->quota_octets);
	codec_var64(codec, &command->quota_messages);
}

static void user_remove_fields(struct codec *codec,
			       struct directory_user_remove *command)
{
	user_name(codec, &command->name);
	codec_var64(codec, &command->keep_ms);
	codec_added_flag(codec, &command->in_steps);
	if (command->in_steps)
		codec_var64(codec, &command->id);
}

static void user_forget_fields(struct codec *codec,
			       struct directory_user_forget *command)
{
	identifier_name(codec, &command->identifier);
}

static void member_add_fields(struct codec *codec,
			      struct directory_member_add *command)
{
	directory_member_fields(codec, &command->member);
}

/* Those that are not named do not travel. */
static void member_set_fields(struct codec *codec,
			      struct directory_member_set *command)
{
	struct directory_member *member = &command->member;

	codec_bits(codec, &command->fields, MEMBER_FIELDS_ALL);
	codec_var32(codec, &member->node);
	codec_var64(codec, &member->epoch);
	if ((command->fields & DIRECTORY_MEMBER_ROLES) != 0)
		directory_roles_field(codec, &member->roles);
	if ((command->fields & DIRECTORY_MEMBER_ZONE) != 0)
		directory_zone_field(codec, &member->zone);
	if ((command->fields & DIRECTORY_MEMBER_WEIGHT) != 0)
		codec_var32(codec, &member->weight);
	if ((command->fields & DIRECTORY_MEMBER_STATE) != 0) {
		directory_member_state_field(codec, member);
		codec_var32(codec, &member->successor);
	}
	if ((command->fields & DIRECTORY_MEMBER_ADDRESSES) != 0)
		directory_addresses_fields(codec, member->addresses,
					   &member->address_count);
	if ((command->fields & DIRECTORY_MEMBER_FEATURE_LEVEL) != 0)
		codec_var32(codec, &member->feature_level);
	if ((command->fields & DIRECTORY_MEMBER_KEYS) != 0)
		directory_member_keys_fields(codec, member);
}

static void token_put_fields(struct codec *codec,
			     struct directory_token_put *command)
{
	codec_hash(codec, &command->token.hash);
	directory_token_fields(codec, &command->token);
}

static void token_drop_fields(struct codec *codec,
			      struct directory_token_drop *command)
{
	codec_hash(codec, &command->hash);
}

static void join_fields(struct codec *codec, struct directory_join *command)
{
	codec_bytes(codec, &command->secret, DIRECTORY_SECRET_MAX);
	directory_node_name_field(codec, &command->name);
	directory_key_hash_field(codec, &command->key_hash);
	directory_addresses_fields(codec, command->addresses,
				   &command->address_count);
	codec_var32(codec, &command->feature_level);
	if (command->secret.len < DIRECTORY_SECRET_MIN ||
	    command->address_count == 0)
		codec_fail(codec, ERR_INVALID);
}

static void feature_raise_fields(struct codec *codec,
				 struct directory_feature_raise *command)
{
	codec_var32(codec, &command->level);
}

static void group_put_fields(struct codec *codec,
			     struct directory_group_put *command)
{
	codec_bool(codec, &command->add);
	codec_var32(codec, &command->group.group);
	directory_group_fields(codec, &command->group);
}

static void setting_put_fields(struct codec *codec,
			       struct directory_setting_put *command)
{
	codec_bytes(codec, &command->name, DIRECTORY_SETTING_NAME_MAX);
	codec_bytes(codec, &command->value, DIRECTORY_SETTING_VALUE_MAX);
	if (command->name.len == 0 ||
	    slice_find(command->name, '\0') < command->name.len)
		codec_fail(codec, ERR_INVALID);
}

static void intent_step_fields(struct codec *codec,
			       struct directory_intent_step *command)
{
	codec_var64(codec, &command->id);
	codec_u8(codec, &command->from);
	codec_u8(codec, &command->to);
	codec_bool(codec, &command->end);
}

static void foreign_name(struct codec *codec, struct slice *name)
{
	codec_bytes(codec, name, FOREIGN_NAME_MAX);
	if (codec->err == ERR_NONE)
		codec_check(codec, foreign_name_check(*name));
}

static void foreign_acl(struct codec *codec, struct slice *acl)
{
	codec_bytes(codec, acl, FOREIGN_ACL_MAX);
	if (codec->err == ERR_NONE)
		codec_check(codec, foreign_acl_check(*acl));
}

static void foreign_put_fields(struct codec *codec,
			       struct directory_foreign_put *command)
{
	unsigned change = command->change;

	user_name(codec, &command->user);
	foreign_name(codec, &command->name);
	codec_bytes(codec, &command->location, DIRECTORY_LOCATION_MAX);
	codec_choice(codec, &change, DIRECTORY_FOREIGN_RESERVE,
		     DIRECTORY_FOREIGN_DEACTIVATE);
	command->change = (enum directory_foreign_change)change;
	if (change == DIRECTORY_FOREIGN_ACTIVATE)
		foreign_acl(codec, &command->acl);
}

static void foreign_drop_fields(struct codec *codec,
				struct directory_foreign_drop *command)
{
	user_name(codec, &command->user);
	foreign_name(codec, &command->name);
}

static void foreign_row_fields(struct codec *codec,
			       struct directory_foreign_row *row)
{
	foreign_name(codec, &row->name);
	codec_bool(codec, &row->gone);
	if (row->gone)
		return;
	codec_bool(codec, &row->reserved);
	codec_bytes(codec, &row->location, DIRECTORY_LOCATION_MAX);
	if (!row->reserved)
		foreign_acl(codec, &row->acl);
}

enum err directory_foreign_row_add(const struct directory_foreign_row *row,
				   struct buf *rows)
{
	struct directory_foreign_row fields = *row;
	struct codec codec = codec_encoder(rows, COMMAND_MAX);

	foreign_row_fields(&codec, &fields);
	return codec_end(&codec);
}

bool directory_foreign_row_next(struct slice *rows,
				struct directory_foreign_row *row_r)
{
	struct codec codec = codec_decoder(*rows, NULL);

	*row_r = (struct directory_foreign_row){ 0 };
	foreign_row_fields(&codec, row_r);
	if (codec.err != ERR_NONE || !unpack_ok(&codec.in))
		return false;
	*rows = codec.in.rest;
	return true;
}

static void foreign_load_fields(struct codec *codec,
				struct directory_foreign_load *command)
{
	struct slice rows;
	struct directory_foreign_row row;
	uint32_t count = 0;

	codec_var32(codec, &command->count);
	codec_bytes(codec, &command->rows, COMMAND_MAX);
	rows = command->rows;
	while (count <= DIRECTORY_LOAD_MAX &&
	       directory_foreign_row_next(&rows, &row))
		count++;
	if (count > DIRECTORY_LOAD_MAX)
		codec_fail(codec, ERR_LIMIT);
	else if (count != command->count || rows.len > 0)
		codec_fail(codec, ERR_SYNTAX);
}

static void grant_put_fields(struct codec *codec,
			     struct directory_grant_put *command)
{
	user_name(codec, &command->grant.user);
	directory_grant_fields(codec, &command->grant);
}

static void grant_drop_fields(struct codec *codec,
			      struct directory_grant_drop *command)
{
	user_name(codec, &command->user);
}

static void quarantine_fields(struct codec *codec,
			      struct directory_quarantine *command)
{
	unsigned how = command->how;

	codec_var64(codec, &command->id);
	codec_choice(codec, &how, DIRECTORY_BRING_BACK, DIRECTORY_CONFIRM);
	command->how = (enum directory_quarantine_how)how;
}

static void backend_put_fields(struct codec *codec,
			       struct directory_backend_put *command)
{
	directory_backend_fields(codec, &command->backend);
}

static void backend_drop_fields(struct codec *codec,
				struct directory_backend_drop *command)
{
	directory_backend_name_field(codec, &command->name);
}

static void account_set_fields(struct codec *codec,
			       struct directory_account_set *command)
{
	user_name(codec, &command->account.user);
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
}

static void migration_begin_fields(struct codec *codec,
				   struct directory_migration_begin *command)
{
	unsigned kind = command->kind;

	mailbox_name(codec, &command->top);
	codec_choice(codec, &kind, DIRECTORY_MIGRATION_TREE,
		     DIRECTORY_MIGRATION_FOLDER);
	command->kind = (enum directory_migration_kind)kind;
	directory_backend_name_field(codec, &command->from);
	if (codec->err == ERR_NONE && kind == DIRECTORY_MIGRATION_TREE &&
	    !names_is_root(command->top))
		codec_fail(codec, ERR_INVALID);
}

static void migration_stage_fields(struct codec *codec,
				   struct directory_migration_stage *command)
{
	struct directory_staged *staged = &command->staged;

	any_name(codec, &command->top);
	codec_var64(codec, &command->token);
	any_name(codec, &staged->name);
	directory_staged_fields(codec, staged);
	if (codec->err == ERR_NONE)
		codec_check(codec, acl_check(staged->acl));
	if (codec->err == ERR_NONE && staged->uidvalidity != 0)
		codec_check(codec, names_check(staged->name));
}

static void migration_hold_fields(struct codec *codec,
				  struct directory_migration_hold *command)
{
	any_name(codec, &command->top);
	codec_var64(codec, &command->token);
	codec_var64(codec, &command->hold);
	codec_var32(codec, &command->ms);
	if (command->ms > DIRECTORY_HOLD_MAX_MS)
		codec_fail(codec, ERR_LIMIT);
}

static void migration_switch_fields(struct codec *codec,
				    struct directory_migration_switch *command)
{
	any_name(codec, &command->top);
	codec_var64(codec, &command->token);
	codec_var64(codec, &command->hold);
}

static void migration_abort_fields(struct codec *codec,
				   struct directory_migration_abort *command)
{
	any_name(codec, &command->top);
	codec_var64(codec, &command->token);
}

static enum err events_check(struct slice body)
{
	struct events_command command;

	return events_command_decode(body, &command);
}

#define CHECK_DEFINE(x)                                        \
	static enum err x##_check(struct slice body)           \
	{                                                      \
		struct directory_##x command;                  \
                                                               \
		return directory_##x##_decode(body, &command); \
	}

#define COMMAND_DEFINE(x) DIRECTORY_CODEC_DEFINE(x) CHECK_DEFINE(x)

COMMAND_DEFINE(create)
COMMAND_DEFINE(delete)
COMMAND_DEFINE(rename)
COMMAND_DEFINE(move_folders)
COMMAND_DEFINE(set_acl)
COMMAND_DEFINE(set_use)
COMMAND_DEFINE(subscribe)
COMMAND_DEFINE(user_add)
COMMAND_DEFINE(user_set)
COMMAND_DEFINE(user_remove)
COMMAND_DEFINE(user_forget)
COMMAND_DEFINE(member_add)
COMMAND_DEFINE(member_set)
COMMAND_DEFINE(token_put)
COMMAND_DEFINE(token_drop)
COMMAND_DEFINE(join)
COMMAND_DEFINE(feature_raise)
COMMAND_DEFINE(group_put)
COMMAND_DEFINE(setting_put)
COMMAND_DEFINE(intent_step)
COMMAND_DEFINE(foreign_put)
COMMAND_DEFINE(foreign_drop)
COMMAND_DEFINE(grant_put)
COMMAND_DEFINE(grant_drop)
COMMAND_DEFINE(foreign_load)
COMMAND_DEFINE(quarantine)
COMMAND_DEFINE(undelete)
COMMAND_DEFINE(purge)
COMMAND_DEFINE(backend_put)
COMMAND_DEFINE(backend_drop)
COMMAND_DEFINE(account_set)
COMMAND_DEFINE(migration_begin)
COMMAND_DEFINE(migration_stage)
COMMAND_DEFINE(migration_hold)
COMMAND_DEFINE(migration_switch)
COMMAND_DEFINE(migration_abort)

/* Commands whose fields are in other files. */
CHECK_DEFINE(move_user)
CHECK_DEFINE(move_shared)
CHECK_DEFINE(roster_edit)
CHECK_DEFINE(roster_sync)
CHECK_DEFINE(groups_change)
CHECK_DEFINE(domain_set)
CHECK_DEFINE(user_rename)
CHECK_DEFINE(script_put)
CHECK_DEFINE(script_delete)
CHECK_DEFINE(script_rename)
CHECK_DEFINE(script_activate)
CHECK_DEFINE(uidls_put)
CHECK_DEFINE(uidls_swap)
CHECK_DEFINE(profile_edit)
CHECK_DEFINE(user_undelete)
CHECK_DEFINE(user_restore)
CHECK_DEFINE(roster_rejoin)
CHECK_DEFINE(denial_park)
CHECK_DEFINE(rights_park)
CHECK_DEFINE(receipts)
CHECK_DEFINE(old_copy_put)
CHECK_DEFINE(collection_create)
CHECK_DEFINE(acl_put)
CHECK_DEFINE(logins_note)
CHECK_DEFINE(annotate)
CHECK_DEFINE(secrets_edit)

static const struct {
	const char *name;
	uint32_t level;
	enum err (*check)(struct slice body);
} kinds[] = {
#define X(kind, number, level, space, x, describe, name) \
	{ name, level, x##_check },
	DIRECTORY_COMMAND_LIST(X)
#undef X
};

#define CHECK_NUMBER(kind, number, ...)                                  \
	_Static_assert(                                                  \
		(number) == DIRECTORY_KIND_OF_ROW(DIRECTORY_ROW_##kind), \
		"command numbers are consecutive, and 1024 follows 127");
DIRECTORY_COMMAND_LIST(CHECK_NUMBER)

/* This expands to a chain such as `0 <= a && a <= b && b <= c`. */
#define LEVEL_LINK(kind, number, level, ...) (level) && (level) <=
/* clang-format off */
_Static_assert(0 <= DIRECTORY_COMMAND_LIST(LEVEL_LINK) INT32_MAX,
	       "a later command does not have a lower feature level");
/* clang-format on */

bool directory_command_row(uint16_t kind, size_t *row_r)
{
	switch (kind) {
#define X(name, number, ...)                   \
	case number:                           \
		*row_r = DIRECTORY_ROW_##name; \
		return true;
		DIRECTORY_COMMAND_LIST(X)
#undef X
	default:
		return false;
	}
}

enum err directory_command_check(uint16_t kind, uint8_t version,
				 struct slice body)
{
	size_t row;

	if (!directory_command_row(kind, &row) ||
	    version != DIRECTORY_COMMAND_VERSION)
		return ERR_VERSION;
	if (body.len > COMMAND_MAX)
		return ERR_LIMIT;
	return kinds[row].check(body);
}

uint32_t directory_command_level(uint16_t kind)
{
	size_t row;

	return directory_command_row(kind, &row) ? kinds[row].level
						 : UINT32_MAX;
}

const char *directory_command_name(uint16_t kind)
{
	size_t row;

	return directory_command_row(kind, &row) ? kinds[row].name : NULL;
}

/* ---- results ---- */

static void create_result_fields(struct codec *codec,
				 struct directory_create_result *result)
{
	codec_var64(codec, &result->id);
	codec_var64(codec, &result->root);
	codec_var32(codec, &result->group);
	codec_var32(codec, &result->uidvalidity);
	codec_var32(codec, &result->made);
}

static void delete_result_fields(struct codec *codec,
				 struct directory_delete_result *result)
{
	codec_var64(codec, &result->id);
	codec_var64(codec, &result->intent);
	codec_var32(codec, &result->group);
}

static void rename_result_fields(struct codec *codec,
				 struct directory_rename_result *result)
{
	codec_var64(codec, &result->id);
	codec_var32(codec, &result->renamed);
	codec_var64(codec, &result->inbox_id);
}

static void user_add_result_fields(struct codec *codec,
				   struct directory_user_add_result *result)
{
	codec_var64(codec, &result->id);
	codec_var64(codec, &result->inbox_id);
	codec_var32(codec, &result->group);
	codec_var32(codec, &result->uidvalidity);
}

static void
user_remove_result_fields(struct codec *codec,
			  struct directory_user_remove_result *result)
{
	codec_var64(codec, &result->id);
	codec_var32(codec, &result->group);
	codec_var32(codec, &result->mailboxes);
	codec_added_flag(codec, &result->more);
}

static void
user_forget_result_fields(struct codec *codec,
			  struct directory_user_forget_result *result)
{
	codec_var32(codec, &result->changed);
	codec_bool(codec, &result->more);
}

static void member_add_result_fields(struct codec *codec,
				     struct directory_member_add_result *result)
{
	codec_var32(codec, &result->node);
}

static void member_set_result_fields(struct codec *codec,
				     struct directory_member_set_result *result)
{
	codec_var64(codec, &result->epoch);
}

static void join_result_fields(struct codec *codec,
			       struct directory_join_result *result)
{
	codec_var32(codec, &result->node);
	codec_u8(codec, &result->roles);
	codec_var32(codec, &result->feature_level);
}

static void group_put_result_fields(struct codec *codec,
				    struct directory_group_put_result *result)
{
	codec_var32(codec, &result->group);
	codec_var64(codec, &result->epoch);
	codec_u64(codec, &result->raft_id);
}

static void
foreign_load_result_fields(struct codec *codec,
			   struct directory_foreign_load_result *result)
{
	codec_bytes(codec, &result->refused, DIRECTORY_LOAD_MAX / 8);
	codec_var32(codec, &result->changed);
}

static void migration_result_fields(struct codec *codec,
				    struct directory_migration_result *result)
{
	codec_var64(codec, &result->token);
	codec_var32(codec, &result->group);
	codec_var64(codec, &result->root);
	codec_var64(codec, &result->user);
	codec_var64(codec, &result->migration);
	codec_var64(codec, &result->mailbox);
	codec_var64(codec, &result->replaces);
	codec_var64(codec, &result->hold);
	codec_var32(codec, &result->mailboxes);
	codec_var32(codec, &result->foreign);
	codec_var32(codec, &result->renewed);
}

#define RESULT_DEFINE(x)                                                       \
	void directory_##x##_result_encode(                                    \
		const struct directory_##x##_result *result,                   \
		struct buf *payload)                                           \
	{                                                                      \
		struct directory_##x##_result fields = *result;                \
		struct codec codec =                                           \
			codec_encoder(payload, COMMAND_RESULT_MAX);            \
                                                                               \
		x##_result_fields(&codec, &fields);                            \
		MUST(codec_end(&codec) == ERR_NONE);                           \
	}                                                                      \
                                                                               \
	enum err directory_##x##_result(                                       \
		struct slice payload, struct directory_##x##_result *result_r) \
	{                                                                      \
		struct codec codec = codec_decoder(payload, NULL);             \
                                                                               \
		memset(result_r, 0, sizeof(*result_r));                        \
		x##_result_fields(&codec, result_r);                           \
		return codec_end(&codec);                                      \
	}

RESULT_DEFINE(create)
RESULT_DEFINE(delete)
RESULT_DEFINE(rename)
RESULT_DEFINE(user_add)
RESULT_DEFINE(user_remove)
RESULT_DEFINE(user_forget)
RESULT_DEFINE(member_add)
RESULT_DEFINE(member_set)
RESULT_DEFINE(join)
RESULT_DEFINE(group_put)
RESULT_DEFINE(foreign_load)
RESULT_DEFINE(migration)

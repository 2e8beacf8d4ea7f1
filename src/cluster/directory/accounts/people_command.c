/*
 * The commands of people.h as bytes.
 */
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/directory_codec.h"
#include "cluster/directory/accounts/people_row.h"

static enum err check_roster_name(struct slice name)
{
	return roster_name_ok(name) ? ERR_NONE : ERR_INVALID;
}

static void name_field(struct codec *codec, struct slice *name,
		       enum err (*check)(struct slice))
{
	codec_bytes(codec, name, NAMES_USER_MAX);
	if (codec->err == ERR_NONE)
		codec_check(codec, check(*name));
}

static void list_field(struct codec *codec, struct slice *list,
		       enum err (*check)(struct slice))
{
	struct slice rest;
	struct slice name;
	unsigned count = 0;

	codec_bytes(codec, list, COMMAND_MAX);
	rest = *list;
	if (rest.len > 0 && rest.data[rest.len - 1] != 0)
		codec_fail(codec, ERR_SYNTAX);
	while (codec->err == ERR_NONE && people_list_next(&rest, &name))
		codec_fail(codec,
			   ++count > PEOPLE_LIST_MAX ? ERR_LIMIT : check(name));
}

static void kind_field(struct codec *codec, enum roster_kind *kind,
		       enum roster_kind last)
{
	unsigned value = *kind;

	codec_choice(codec, &value, ROSTER_ALIAS, last);
	*kind = (enum roster_kind)value;
}

static enum err check_alias_member(struct slice name)
{
	return alias_link_target(name).len > 0 ? check_roster_name(name)
					       : names_check_user(name);
}

static void roster_edit_fields(struct codec *codec,
			       struct directory_roster_edit *command)
{
	kind_field(codec, &command->kind, ROSTER_DOMAIN);
	name_field(codec, &command->name, check_roster_name);
	codec_bool(codec, &command->add);
	list_field(codec, &command->users,
		   command->kind == ROSTER_ALIAS ? check_alias_member
						 : names_check_user);
}

static void roster_sync_fields(struct codec *codec,
			       struct directory_roster_sync *command)
{
	kind_field(codec, &command->kind, ROSTER_GROUP);
	name_field(codec, &command->user, names_check_user);
	list_field(codec, &command->names, check_roster_name);
}

static void groups_change_fields(struct codec *codec,
				 struct directory_groups_change *command)
{
	name_field(codec, &command->user, names_check_user);
	list_field(codec, &command->joined, check_roster_name);
	list_field(codec, &command->left, check_roster_name);
}

static void domain_set_fields(struct codec *codec,
			      struct directory_domain_set *command)
{
	name_field(codec, &command->name, check_roster_name);
	codec_bool(codec, &command->add);
}

static void user_rename_fields(struct codec *codec,
			       struct directory_user_rename *command)
{
	name_field(codec, &command->from, names_check_user);
	name_field(codec, &command->to, names_check_user);
	codec_var64(codec, &command->id);
	list_field(codec, &command->spellings, acl_check_identifier);
	if (codec_decodes(codec) ? codec->in.rest.len > 0 : command->no_anyone)
		codec_bool(codec, &command->no_anyone);
}

static void logins_note_fields(struct codec *codec,
			       struct directory_logins_note *command)
{
	codec_var64(codec, &command->at_s);
	list_field(codec, &command->users, names_check_user);
}

DIRECTORY_CODEC_DEFINE(roster_edit)
DIRECTORY_CODEC_DEFINE(roster_sync)
DIRECTORY_CODEC_DEFINE(groups_change)
DIRECTORY_CODEC_DEFINE(domain_set)
DIRECTORY_CODEC_DEFINE(user_rename)
DIRECTORY_CODEC_DEFINE(logins_note)

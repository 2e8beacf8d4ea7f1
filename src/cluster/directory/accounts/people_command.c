/*
 * The commands of people.h, and ROSTER_REJOIN, as bytes.
 */
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/directory_codec.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/undo/undo.h"

static enum err check_roster_name(struct slice name)
{
	return roster_name_ok(name) ? ERR_NONE : ERR_INVALID;
}

/* A printer shows it as the array `key`, unless that is NULL. */
static void list_field(struct codec *codec, const char *key, struct slice *list,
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
	if (!codec->json || !key)
		return;
	json_array_begin(codec->json, key);
	for (rest = *list; people_list_next(&rest, &name);)
		json_text(codec->json, NULL, name);
	json_array_end(codec->json);
}

static enum err check_alias_member(struct slice name)
{
	return name.len > 1 && name.data[0] == ALIAS_LINK_MARK
		       ? check_roster_name(name)
		       : names_check_user(name);
}

/* In a log dump, "group" is already the key of the Raft group. */
static void show_roster(struct codec *codec, enum roster_kind kind,
			struct slice name)
{
	codec_show_text(codec,
			kind == ROSTER_GROUP ? "acl_group"
					     : roster_kind_name(kind),
			name);
}

void directory_roster_edit_fields(struct codec *codec,
				  struct directory_roster_edit *command)
{
	command->kind = codec_enum(codec, command->kind, ROSTER_ALIAS,
				   ROSTER_KIND_LAST);
	codec_checked_bytes(codec, &command->name, NAMES_USER_MAX,
			    check_roster_name);
	show_roster(codec, command->kind, command->name);
	codec_bool(codec, &command->add);
	list_field(codec, command->add ? "add" : "remove", &command->users,
		   command->kind == ROSTER_GROUP ||
				   command->kind == ROSTER_DOMAIN
			   ? names_check_user
			   : check_alias_member);
}

void directory_roster_sync_fields(struct codec *codec,
				  struct directory_roster_sync *command)
{
	command->kind =
		codec_enum(codec, command->kind, ROSTER_ALIAS, ROSTER_GROUP);
	user_name_field(shown_as(codec, "name"), &command->user);
	list_field(codec, command->kind == ROSTER_ALIAS ? "aliases" : "groups",
		   &command->names, check_roster_name);
}

void directory_roster_rejoin_fields(struct codec *codec,
				    struct directory_roster_rejoin *command)
{
	roster_entry_fields(codec, &command->entry);
	show_roster(codec, command->entry.kind, command->entry.name);
}

void directory_groups_change_fields(struct codec *codec,
				    struct directory_groups_change *command)
{
	user_name_field(shown_as(codec, "name"), &command->user);
	list_field(codec, "joined", &command->joined, check_roster_name);
	list_field(codec, "left", &command->left, check_roster_name);
}

void directory_domain_set_fields(struct codec *codec,
				 struct directory_domain_set *command)
{
	codec_checked_bytes(codec, &command->name, NAMES_USER_MAX,
			    check_roster_name);
	codec_bool(codec, &command->add);
	codec_show_text(codec, command->add ? "add" : "remove", command->name);
}

void directory_user_rename_fields(struct codec *codec,
				  struct directory_user_rename *command)
{
	user_name_field(shown_as(codec, "from"), &command->from);
	user_name_field(shown_as(codec, "to"), &command->to);
	codec_var64(codec, &command->id);
	list_field(codec, NULL, &command->spellings, acl_check_identifier);
	if (codec_has_more(codec, command->no_anyone))
		codec_bool(codec, &command->no_anyone);
}

void directory_logins_note_fields(struct codec *codec,
				  struct directory_logins_note *command)
{
	codec_var64(codec, &command->at_s);
	list_field(codec, "users", &command->users, names_check_user);
}

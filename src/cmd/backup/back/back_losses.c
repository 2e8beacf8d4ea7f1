/*
 * What a Maildir cannot carry. A loss is data that stays in the cluster. A need
 * is something that Dovecot takes from its own settings or user database.
 */
#include <inttypes.h>

#include "cmd/backup/back/back.h"
#include "cmd/backup/export/omissions.h"
#include "cmd/ctl_printable.h"
#include "server/admin/backup/sharee.h"

void back_lose(struct back *back, const char *label, const char *fmt, ...)
{
	struct buf line = { 0 };
	va_list args;
	size_t start;

	buf_printf(&line, "%s: not carried: ", label);
	start = line.len;
	va_start(args, fmt);
	buf_vprintf(&line, fmt, args);
	va_end(args);
	if (!json_object_get(back->losses, buf_cstr(&line))) {
		json_object_set_new_nocheck(
			back->losses, buf_cstr(&line),
			FIELDS("name", label, "what",
			       slice_from(buf_slice(&line), start)));
		ctl_end_progress(back->ctl);
		if (!back->ctl->json) {
			ctl_put_line(stdout, "%s", buf_cstr(&line));
			(void)fflush(stdout);
		}
	}
	buf_fini(&line);
}

void back_need(struct back *back, const char *fmt, ...)
{
	struct buf line = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&line, fmt, args);
	va_end(args);
	json_object_set_new_nocheck(back->set_up, buf_cstr(&line), json_true());
	buf_fini(&line);
}

void back_list_cluster(struct back *back, const json_t *records)
{
	const json_t *record;

	FIELD_EACH (records, record)
		if (export_is_metadata(record))
			back_lose(back, "server", "the METADATA entry %s",
				  field_string(record, "name"));
		else if (field_is(record, "kind", "alias_link"))
			back_lose(back, "server", "the alias %s for %s",
				  field_string(record, "name"),
				  field_string(record, "to"));
		else if (field_is(record, "kind", "alias_members"))
			back_lose(back, "server",
				  "the list or alias %s, with its groups, "
				  "folders and outside addresses",
				  field_string(record, "name"));
}

/* ---- a user's records ---- */

static void list_login(struct back *back, const char *user,
		       const json_t *record)
{
	const json_t *keys = json_object_get(record, "scram");

	if (json_object_get(record, "hash") ||
	    (keys && !field_flag(keys, "learned")))
		back_lose(back, user, "the password that is stored here");
	if (!field_flag(record, "enabled") || field_flag(record, "no_login") ||
	    field_flag(record, "locked"))
		back_need(back, "refuse logins of %s", user);
	if (field_number(record, "quota_bytes") != 0 ||
	    field_number(record, "quota_messages") != 0)
		back_need(back, "the limits that `murderctl quota list` shows");
}

static void list_aliases(struct back *back, const char *user,
			 const json_t *record)
{
	const json_t *alias;

	FIELD_EACH (json_object_get(record, "by_hand"), alias)
		if (json_is_string(alias))
			back_lose(back, user, "the alias %s",
				  json_string_value(alias));
}

static void list_record(struct back *back, const char *user,
			const json_t *record)
{
	const char *name = field_string(record, "name");

	if (field_is(record, "kind", "user"))
		list_login(back, user, record);
	else if (field_is(record, "kind", "app_password"))
		back_lose(back, user, "the application password \"%s\"", name);
	else if (field_is(record, "kind", "two_factor"))
		back_lose(back, user,
			  "two-factor login; logins through the cluster fail "
			  "until `murderctl two-factor reset`");
	else if (field_is(record, "kind", "attached_script"))
		back_lose(back, user, "the attached Sieve script \"%s\"", name);
	else if (field_is(record, "kind", "memberships") &&
		 field_is(record, "of", "alias"))
		list_aliases(back, user, record);
	else if (field_is(record, "kind", "send_rights"))
		back_lose(back, user, "rights to send to lists or as a user");
	else if (export_is_metadata(record))
		back_lose(back, user, "the METADATA entry %s", name);
	else if (field_is(record, "kind", "subscription") &&
		 !*field_string(record, "path"))
		back_lose(back, user, "the subscription to %s", name);
	else if (field_is(record, "kind", "profile") &&
		 field_number(record, "disabled") != 0)
		back_need(back, "turn off the protocols that %s may not use",
			  user);
}

/* ---- folders ---- */

static void list_settings(struct back *back, const struct back_folder *folder)
{
	static const char *const uses[] = { "All",     "Archive",  "Drafts",
					    "Flagged", "Junk",     "Sent",
					    "Trash",   "Important" };
	const json_t *group;

	for (size_t i = 0; i < ARRAY_LEN(uses); i++)
		if (field_number(folder->record, "special_use") >> i & 1)
			back_need(back, "special_use = \\%s for the mailbox %s",
				  uses[i],
				  field_string(folder->record, "own_name"));
	FIELD_EACH (json_object_get(folder->record, "groups"), group)
		if (json_is_string(group))
			back_need(back,
				  "acl_groups = %s for that group's members "
				  "here and for no other user, who would get "
				  "its rights; see `murderctl acl-group list`",
				  json_string_value(group));
	FIELD_EACH (json_object_get(folder->record, "denied_groups"), group)
		if (json_is_string(group))
			back_need(back,
				  "acl_groups = %s for that group's members; "
				  "otherwise its denials miss new members",
				  json_string_value(group));
	if (strchr(folder->directory, '\\'))
		back_need(back, "the plugin listescape, for folder names with "
				"a dot, a tilde or a backslash");
	if (field_flag(folder->record, "shared"))
		back_need(back, "the plugin acl, for shared folders");
}

static void list_folder(struct back_pass *pass,
			const struct back_folder *folder)
{
	const char *name = field_string(folder->record, "own_name");
	const char *label = pass->account->label;
	struct back *back = pass->back;
	const json_t *value;

	FIELD_EACH (json_object_get(folder->record, "annotations"), value)
		if (export_is_metadata(value))
			back_lose(back, label, "the METADATA entry %s of %s",
				  field_string(value, "name"), name);
	if (field_length(folder->record, "dropped") > 0)
		back_lose(back, label,
			  "the rights of \"anyone\" in %s, which Dovecot would "
			  "give to all domains",
			  name);
	FIELD_EACH (json_object_get(folder->record, "held_users"), value)
		if (json_is_string(value))
			back_lose(back, label,
				  "the rights of %s in %s, as that account is "
				  "held",
				  json_string_value(value), name);
	if (field_flag(folder->record, "hidden_shares"))
		back_lose(back, label,
			  "the shares of %s, which are hidden while the "
			  "account source lacks this user",
			  name);
	if (field_number(folder->state, "lost_keywords") > 0)
		back_lose(back, label,
			  "%" PRIu64 " of the keywords in %s, as a Maildir "
			  "holds %d",
			  field_number(folder->state, "lost_keywords"), name,
			  EXPORT_MAILDIR_KEYWORDS_MAX);
	if (field_number(folder->state, "readers") > 0)
		back_lose(back, label,
			  "other readers' \\Seen in %s; its file "
			  "murder-read-marks lists them",
			  name);
	list_settings(back, folder);
}

void back_list_account(struct back_pass *pass)
{
	const json_t *tree = json_array_get(pass->trees, 0);
	const char *label = pass->account->label;
	const json_t *record;

	if (field_flag(tree, "gone"))
		back_need(pass->back,
			  "no new user may get the home of %s, whom the "
			  "account source no longer has",
			  label);
	FIELD_EACH (json_object_get(tree, "records"), record)
		list_record(pass->back, label, record);
	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		const char *name = field_string(record, "name");

		if (backup_has_objects(name) &&
		    field_number(json_object_get(record, "status"),
				 "messages") > 0)
			back_lose(pass->back, label,
				  "the %s %s; see `murderctl export`",
				  backup_is_calendar(name) ? "calendar"
							   : "address book",
				  strrchr(name, '/') + 1);
	}
	for (size_t i = 0; i < pass->count; i++)
		list_folder(pass, &pass->folders[i]);
}

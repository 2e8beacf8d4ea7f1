/*
 * murderctl's commands on users, aliases, ACL groups and domains: results as
 * text.
 */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_listing.h"

static bool is_number(const json_t *object, const char *key)
{
	return json_is_integer(json_object_get(object, key));
}

/* Appends the Unix time `key`, or `if_none`. */
static void add_time(const json_t *object, const char *key, const char *if_none,
		     struct buf *out)
{
	time_t at = (time_t)ctl_number(object, key);
	char text[48] = "";
	struct tm local;

	if (at > 0 && localtime_r(&at, &local))
		(void)strftime(text, sizeof(text), "%Y-%m-%d %H:%M %Z", &local);
	buf_add_str(out, *text ? text : if_none);
}

/* Prints the line only if the object has its values. */
static void show_if_set(const json_t *object, const char *form)
{
	struct buf line = { 0 };

	if (ctl_expand(object, form, &line))
		fputs(buf_cstr(&line), stdout);
	buf_fini(&line);
}

/* ---- lists ---- */

static void add_members(const json_t *item, struct buf *out)
{
	if (ctl_expand(item, "{list:users}", out) &&
	    json_object_get(item, "aliases"))
		buf_add_str(out, ", ");
	(void)ctl_expand(item, "{list:aliases}", out);
	if (json_object_get(item, "hidden_by"))
		(void)ctl_expand(item, " (hidden by the user {hidden_by})",
				 out);
}

static const struct ctl_column roster_columns[] = {
	{ .width = -32, .text = "{name}" },
	{ .format = add_members },
	{ 0 },
};

static const struct ctl_column domain_columns[] = {
	{ .width = -32, .text = "{name}" },
	{ .text = "{list:administrators}", .optional = true },
	{ 0 },
};

const struct ctl_listing ctl_listing_aliases = {
	.key = "aliases",
	.if_empty = "no aliases",
	.columns = roster_columns,
};

const struct ctl_listing ctl_listing_acl_groups = {
	.key = "groups",
	.if_empty = "no groups",
	.columns = roster_columns,
};

const struct ctl_listing ctl_listing_domains = {
	.key = "domains",
	.if_empty = "no domains",
	.columns = domain_columns,
};

/* Values are quoted, as they may have several lines. */
static void add_value(const json_t *entry, struct buf *out)
{
	char *text =
		json_dumps(json_object_get(entry, "value"), JSON_ENCODE_ANY);

	buf_add_str(out, text ? text : "");
	mem_free(text);
}

static const struct ctl_column metadata_columns[] = {
	{ .width = -32, .text = "{entry}" },
	{ .format = add_value },
	{ 0 },
};

const struct ctl_listing ctl_listing_metadata = {
	.key = "entries",
	.if_empty = "no entries",
	.columns = metadata_columns,
};

/* ---- user show ---- */

static const char *describe_password(const char *kind)
{
	if (strcmp(kind, "keys") == 0)
		return "SCRAM keys";
	if (strcmp(kind, "learned") == 0)
		return "SCRAM keys, learned from a backend";
	return strcmp(kind, "hash") == 0 ? "imported hash" : "none stored here";
}

static void print_source(const json_t *user)
{
	struct buf since = { 0 };

	if (field_is(user, "source_state", "gone"))
		printf("source:      gone");
	else if (field_is(user, "source_state", "replaced"))
		printf("source:      held, as the name may be another "
		       "person's");
	else if (field_is(user, "source_state", "renamed"))
		ctl_show(user, "source:      held, as the user may now be "
			       "{source_name}");
	else if (field_is(user, "binding", "bound"))
		puts("source:      bound to the user's id");
	else if (field_is(user, "binding", "reserved"))
		puts("source:      the user was gone; a later one is held");
	if (!*ctl_text(user, "source_state"))
		return;
	add_time(user, "source_since", "its restore", &since);
	printf(", since %s%s\n", buf_cstr(&since),
	       field_flag(user, "shares_hidden") ? "; its shares are hidden"
						 : "");
	buf_fini(&since);
}

static void print_identity(const json_t *user)
{
	size_t apps = field_length(user, "app_passwords");

	ctl_show(user, "user:        {name}\n");
	show_if_set(user, "full name:   {full_name}\n");
	show_if_set(user, "formerly:    {former_name}\n");
	ctl_show(user, "state:       "
		       "{?enabled|enabled|disabled: cannot log in or get mail}"
		       "{?dormant|, dormant}{?no_login|, logins are off}"
		       "{?admin|, administrator}"
		       "{?proxy|, proxy}{?migrating|, being migrated}\n");
	show_if_set(user, "turned off:  {list:disabled_protocols}\n");
	printf("password:    %s",
	       describe_password(ctl_text(user, "password")));
	if (apps > 0)
		printf("; %zu application password%s", apps,
		       apps == 1 ? "" : "s");
	printf("\n");
	if (field_flag(user, "two_factor"))
		ctl_show(user, "two-factor:  on; {#recovery_codes|recovery "
			       "code|recovery codes} left\n");
	print_source(user);
	printf("stored in:   ");
	if (field_flag(user, "local"))
		ctl_show(user, "mail group {#group} on {list:nodes}\n");
	else if (*ctl_text(user, "backend"))
		ctl_show(user, "backend {backend}\n");
	else if (json_is_false(json_object_get(user, "has_account")))
		puts("no account yet; a login or a message creates it");
	else
		puts("a server that is not in `murderctl backend list`");
	show_if_set(user, "aliases:     {list:aliases}\n");
	show_if_set(user, "ACL groups:  {list:acl_groups}\n");
	show_if_set(user, "admin of:    {list:admin_of}\n");
}

static void print_usage(const json_t *user)
{
	ctl_show(user, "mailboxes:   {#mailboxes}\n");
	if (!is_number(user, "messages")) {
		puts("messages:    unknown: the mail group does not answer");
		return;
	}
	ctl_show(user, "messages:    {#messages}");
	show_if_set(user, " of {#limit_messages}");
	ctl_show(user, "\nsize:        {size:bytes}");
	show_if_set(user, " of {size:limit_bytes}");
	printf("\n");
}

void ctl_print_user(const json_t *result)
{
	struct buf time = { 0 };

	print_identity(result);
	if (field_flag(result, "local"))
		print_usage(result);
	add_time(result, "last_login", "none recorded", &time);
	printf("last login:  %s\n", buf_cstr(&time));
	buf_fini(&time);
}

/* ---- source ---- */

static const struct ctl_column name_columns[] = {
	{ .text = "{name}" },
	{ 0 },
};

const struct ctl_listing ctl_listing_source_users = {
	.key = "users",
	.columns = name_columns,
};

void ctl_print_source_reconcile(const json_t *result)
{
	ctl_show(result, "compared {#accounts|account|accounts}: {#renamed} "
			 "renamed, {#retired} retired; {#gone} gone, {#held} "
			 "held\n");
}

/* ---- app-password ---- */

void ctl_print_app_password(const json_t *result)
{
	puts(ctl_text(result, "password"));
}

static void add_created(const json_t *item, struct buf *out)
{
	add_time(item, "created", "", out);
}

static void add_last_used(const json_t *item, struct buf *out)
{
	add_time(item, "last_used", "never", out);
}

static const struct ctl_column app_passwords_columns[] = {
	{ "label", -20, .text = "{label}" },
	{ "created", -21, .format = add_created },
	{ "last used", -21, .format = add_last_used },
	{ "protocols", .text = "{list:protocols}" },
	{ 0 },
};

const struct ctl_listing ctl_listing_app_passwords = {
	.key = "app_passwords",
	.if_empty = "no application passwords",
	.columns = app_passwords_columns,
};

/* ---- vacation show ---- */

void ctl_print_vacation(const json_t *result)
{
	ctl_show(result, "state:       {?enabled|on|off}\n");
	show_if_set(result, "first day:   {first_day}\n");
	show_if_set(result, "last day:    {last_day}\n");
	show_if_set(result, "subject:     {subject}\n");
	show_if_set(result, "text:        {text}\n");
}

/* ---- explain ---- */

static const char *reason_text(const json_t *entry)
{
	static const char *const texts[][2] = {
		{ "name", "names the user" },
		{ "group", "the user is a member" },
		{ "anyone", "includes the user" },
		{ "owner", "the user is the owner" },
		{ "other_user", "means somebody else" },
		{ "not_member", "the user is not a member" },
		{ "no_group", "there is no such group" },
		{ "other_domain", "the user is in another domain" },
	};

	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		if (field_is(entry, "reason", texts[i][0]))
			return texts[i][1];
	return ctl_text(entry, "reason");
}

static void add_verdict(const json_t *entry, struct buf *out)
{
	const char *verdict =
		field_flag(entry, "negative") ? "denied" : "granted";

	buf_printf(out, "%s: %s",
		   field_flag(entry, "applies") ? verdict : "ignored",
		   reason_text(entry));
}

static const struct ctl_column entry_columns[] = {
	{ .text = "" },
	{ .width = -24, .text = "{?negative|-}{identifier}" },
	{ .width = -12, .text = "{rights}" },
	{ .format = add_verdict },
	{ 0 },
};

/* Rights that need no entry, as another row of that table. */
static void print_implied(const char *who, const char *rights)
{
	json_t *entry = FIELDS("identifier", who, "rights", rights, "applies",
			       json_true(), "reason", "whatever the ACL says");
	struct table table = { 0 };

	ctl_table_begin(&table, entry_columns);
	if (*rights)
		ctl_table_add(&table, entry_columns, entry);
	ctl_table_print(&table);
	json_decref(entry);
}

static void print_entries(const json_t *mailbox)
{
	puts(field_length(mailbox, "acl") > 0 ? "ACL:" : "ACL:         empty");
	ctl_show_table(mailbox, "acl", entry_columns);
	print_implied("(owner)", ctl_text(mailbox, "owner_rights"));
	print_implied("(administrator)", ctl_text(mailbox, "admin_rights"));
}

static void print_abilities(const char *label, const char *rights, bool held)
{
	static const char *const abilities[] = {
		"l list",
		"r read",
		"s mark as seen",
		"w set flags",
		"i add messages",
		"p post",
		"k create folders",
		"x delete the folder",
		"t delete messages",
		"e expunge",
		"a change the ACL",
	};
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_LEN(abilities); i++) {
		if ((strchr(rights, abilities[i][0]) != NULL) != held)
			continue;
		printf("%s%s (%c)", count++ == 0 ? label : ", ",
		       abilities[i] + 2, abilities[i][0]);
	}
	if (count > 0)
		printf("\n");
}

static void print_mailbox(const json_t *mailbox)
{
	const char *rights = ctl_text(mailbox, "rights");
	const char *folder = ctl_text(mailbox, "folder");

	printf("\nmailbox:     %s\n", ctl_text(mailbox, "name"));
	printf("seen as:     %s\n",
	       *folder ? folder
		       : "nothing: this user's namespace lacks its domain");
	printf("stored in:   ");
	if (is_number(mailbox, "group"))
		ctl_show(mailbox, "mail group {#group} on {list:nodes}\n");
	else if (*ctl_text(mailbox, "backend"))
		ctl_show(mailbox,
			 "backend {backend}, which checks the rights again\n");
	else
		ctl_show(mailbox,
			 "{location}, which is not in `murderctl backend "
			 "list`\n");
	if (field_flag(mailbox, "quarantined"))
		printf("state:       in quarantine: no user sees it\n");
	print_entries(mailbox);
	printf("rights:      %s\n", *rights ? rights : "none");
	print_abilities("may:         ", rights, true);
	if (*rights)
		print_abilities("may not:     ", rights, false);
}

void ctl_print_explanation(const json_t *result)
{
	const json_t *alias = json_object_get(result, "alias");
	const json_t *user = json_object_get(result, "user");
	const json_t *mailbox = json_object_get(result, "mailbox");

	if (alias) {
		printf("alias:       %s\n", ctl_text(alias, "name"));
		show_if_set(alias, "delivers to: {list:users}\n");
	} else if (user) {
		print_identity(user);
	} else {
		ctl_show(result,
			 "This cluster has no such user; logins and mail go "
			 "to backend {backend}.\n");
	}
	if (mailbox)
		print_mailbox(mailbox);
}

/* ---- user test ---- */

static void print_lookup(const json_t *lookup)
{
	const json_t *steps = json_object_get(lookup, "steps");
	const char *result = ctl_text(lookup, "result");

	for (size_t i = 0; i < json_array_size(steps); i++)
		printf("  %s\n", json_string_value(json_array_get(steps, i)));
	show_if_set(lookup, "  groups: {list:groups}\n");
	printf("  result: ");
	if (strcmp(result, "found") == 0)
		ctl_show(lookup, "found {list:users}\n");
	else
		puts(strcmp(result, "passed_on") == 0 ? "passed on" : result);
}

void ctl_print_user_test(const json_t *result)
{
	ctl_show(result, "Login as {name} (no password is checked):\n");
	print_lookup(json_object_get(result, "login"));
	printf("Mail to %s:\n", ctl_text(result, "name"));
	print_lookup(json_object_get(result, "mail"));
}

/*
 * murderctl's commands on users, aliases, ACL groups and domains: results as
 * text.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/text/units.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_listing.h"

#define LABEL "%-13s"

static bool is_true(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}

static bool is_number(const json_t *object, const char *key)
{
	return json_is_integer(json_object_get(object, key));
}

/* The strings of an array, with commas. */
static void print_joined(const json_t *names)
{
	for (size_t i = 0; i < json_array_size(names); i++)
		printf("%s%s", i > 0 ? ", " : "",
		       json_string_value(json_array_get(names, i)));
}

static void print_names(const json_t *object, const char *key)
{
	print_joined(json_object_get(object, key));
	printf("\n");
}

/* Prints the Unix time `key` in `width` columns, or `if_none`. */
static void print_time(const json_t *object, const char *key, int width,
		       const char *if_none)
{
	time_t at = (time_t)ctl_number(object, key);
	char text[48] = "";
	struct tm local;

	if (at > 0 && localtime_r(&at, &local))
		(void)strftime(text, sizeof(text), "%Y-%m-%d %H:%M %Z", &local);
	printf("%-*s", width, *text ? text : if_none);
}

/* ---- lists ---- */

static void print_roster(const json_t *item, const char *members)
{
	if (json_array_size(json_object_get(item, members)) > 0)
		printf("%-32s  ", ctl_text(item, "name"));
	else
		printf("%s", ctl_text(item, "name"));
	print_names(item, members);
}

static void print_with_users(const json_t *item)
{
	const json_t *users = json_object_get(item, "users");

	printf("%-32s  ", ctl_text(item, "name"));
	print_joined(users);
	if (json_array_size(users) > 0 && json_object_get(item, "aliases"))
		printf(", ");
	print_names(item, "aliases");
}

static void print_domain(const json_t *item)
{
	print_roster(item, "administrators");
}

const struct ctl_listing ctl_listing_aliases = {
	.key = "aliases",
	.if_empty = "no aliases",
	.item = print_with_users,
};

const struct ctl_listing ctl_listing_acl_groups = {
	.key = "groups",
	.if_empty = "no groups",
	.item = print_with_users,
};

const struct ctl_listing ctl_listing_domains = {
	.key = "domains",
	.if_empty = "no domains",
	.item = print_domain,
};

/* Values are quoted, as they may have several lines. */
void ctl_print_metadata(const json_t *result)
{
	const json_t *items = json_object_get(result, "entries");

	if (json_array_size(items) == 0)
		puts("no entries");
	for (size_t i = 0; i < json_array_size(items); i++) {
		const json_t *item = json_array_get(items, i);

		printf("%-32s  ", ctl_text(item, "entry"));
		(void)json_dumpf(json_object_get(item, "value"), stdout,
				 JSON_ENCODE_ANY);
		putchar('\n');
	}
}

/* ---- user show ---- */

static void print_list_line(const char *label, const json_t *user,
			    const char *key)
{
	if (json_array_size(json_object_get(user, key)) == 0)
		return;
	printf(LABEL, label);
	print_names(user, key);
}

static void print_group(const json_t *object)
{
	printf("mail group %" PRIu64 " on ", ctl_number(object, "group"));
	print_names(object, "nodes");
}

static const char *describe_password(const char *kind)
{
	if (strcmp(kind, "keys") == 0)
		return "SCRAM keys";
	if (strcmp(kind, "learned") == 0)
		return "SCRAM keys, learned from a backend";
	return strcmp(kind, "hash") == 0 ? "imported hash" : "none stored here";
}

static void print_identity(const json_t *user)
{
	size_t apps = json_array_size(json_object_get(user, "app_passwords"));

	printf(LABEL "%s\n", "user:", ctl_text(user, "name"));
	if (*ctl_text(user, "full_name"))
		printf(LABEL "%s\n", "full name:", ctl_text(user, "full_name"));
	if (*ctl_text(user, "former_name"))
		printf(LABEL "%s\n",
		       "formerly:", ctl_text(user, "former_name"));
	printf(LABEL "%s%s%s%s%s\n", "state:",
	       is_true(user, "enabled") ? "enabled"
					: "disabled: cannot log in or get mail",
	       is_true(user, "no_login") ? ", logins are off" : "",
	       is_true(user, "admin") ? ", administrator" : "",
	       is_true(user, "proxy") ? ", proxy" : "",
	       is_true(user, "migrating") ? ", being migrated" : "");
	print_list_line("turned off:", user, "disabled_protocols");
	printf(LABEL "%s",
	       "password:", describe_password(ctl_text(user, "password")));
	if (apps > 0)
		printf("; %zu application password%s", apps,
		       apps == 1 ? "" : "s");
	printf("\n");
	if (strcmp(ctl_text(user, "binding"), "bound") == 0)
		printf(LABEL "bound to the user's id\n", "source:");
	else if (strcmp(ctl_text(user, "binding"), "reserved") == 0)
		printf(LABEL "the user was gone; a later one is held\n",
		       "source:");
	printf(LABEL, "stored in:");
	if (is_true(user, "local"))
		print_group(user);
	else if (*ctl_text(user, "backend"))
		printf("backend %s\n", ctl_text(user, "backend"));
	else
		printf("a server that is not in `murderctl backend list`\n");
	print_list_line("aliases:", user, "aliases");
	print_list_line("ACL groups:", user, "acl_groups");
	print_list_line("admin of:", user, "admin_of");
}

static void print_usage(const json_t *user)
{
	printf(LABEL "%" PRIu64 "\n",
	       "mailboxes:", ctl_number(user, "mailboxes"));
	printf(LABEL, "messages:");
	if (!is_number(user, "messages")) {
		printf("unknown: the mail group does not answer\n");
		return;
	}
	printf("%" PRIu64, ctl_number(user, "messages"));
	if (is_number(user, "limit_messages"))
		printf(" of %" PRIu64, ctl_number(user, "limit_messages"));
	printf("\n" LABEL, "size:");
	ctl_print_size("", ctl_number(user, "bytes"), "");
	if (is_number(user, "limit_bytes"))
		ctl_print_size(" of ", ctl_number(user, "limit_bytes"), "");
	printf("\n");
}

void ctl_print_user(const json_t *result)
{
	print_identity(result);
	if (is_true(result, "local"))
		print_usage(result);
	printf(LABEL, "last login:");
	print_time(result, "last_login", 0, "none recorded");
	printf("\n");
}

/* ---- app-password ---- */

void ctl_print_app_password(const json_t *result)
{
	puts(ctl_text(result, "password"));
}

void ctl_print_app_passwords(const json_t *result)
{
	const json_t *items = json_object_get(result, "app_passwords");

	if (json_array_size(items) == 0)
		puts("no application passwords");
	else
		printf("%-20s  %-23s%-23s%s\n", "label", "created", "last used",
		       "protocols");
	for (size_t i = 0; i < json_array_size(items); i++) {
		const json_t *item = json_array_get(items, i);

		printf("%-20s  ", ctl_text(item, "label"));
		print_time(item, "created", 23, "");
		print_time(item, "last_used", 23, "never");
		print_names(item, "protocols");
	}
}

/* ---- vacation show ---- */

void ctl_print_vacation(const json_t *result)
{
	static const char *const lines[][2] = {
		{ "first day:", "first_day" },
		{ "last day:", "last_day" },
		{ "subject:", "subject" },
		{ "text:", "text" },
	};

	printf(LABEL "%s\n",
	       "state:", is_true(result, "enabled") ? "on" : "off");
	for (size_t i = 0; i < ARRAY_LEN(lines); i++)
		if (*ctl_text(result, lines[i][1]))
			printf(LABEL "%s\n", lines[i][0],
			       ctl_text(result, lines[i][1]));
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
		if (strcmp(ctl_text(entry, "reason"), texts[i][0]) == 0)
			return texts[i][1];
	return ctl_text(entry, "reason");
}

static void print_row(const char *sign, const char *who, const char *rights,
		      const char *verdict, const char *reason)
{
	printf("  %s%-*s  %-12s  %s: %s\n", sign, 24 - (int)strlen(sign), who,
	       rights, verdict, reason);
}

static void print_entries(const json_t *mailbox)
{
	const json_t *acl = json_object_get(mailbox, "acl");

	printf("ACL:%s\n", json_array_size(acl) == 0 ? "         empty" : "");
	for (size_t i = 0; i < json_array_size(acl); i++) {
		const json_t *entry = json_array_get(acl, i);
		bool negative = is_true(entry, "negative");
		const char *verdict = negative ? "denied" : "granted";

		print_row(negative ? "-" : "", ctl_text(entry, "identifier"),
			  ctl_text(entry, "rights"),
			  is_true(entry, "applies") ? verdict : "ignored",
			  reason_text(entry));
	}
	if (*ctl_text(mailbox, "owner_rights"))
		print_row("", "(owner)", ctl_text(mailbox, "owner_rights"),
			  "granted", "whatever the ACL says");
	if (*ctl_text(mailbox, "admin_rights"))
		print_row("", "(administrator)",
			  ctl_text(mailbox, "admin_rights"), "granted",
			  "whatever the ACL says");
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
		if (count++ == 0)
			printf(LABEL, label);
		else
			printf(", ");
		printf("%s (%c)", abilities[i] + 2, abilities[i][0]);
	}
	if (count > 0)
		printf("\n");
}

static void print_mailbox(const json_t *mailbox)
{
	const char *rights = ctl_text(mailbox, "rights");
	const char *folder = ctl_text(mailbox, "folder");

	printf("\n" LABEL "%s\n", "mailbox:", ctl_text(mailbox, "name"));
	printf(LABEL "%s\n", "seen as:",
	       *folder ? folder
		       : "nothing: this user's namespace lacks its domain");
	printf(LABEL, "stored in:");
	if (is_number(mailbox, "group"))
		print_group(mailbox);
	else if (*ctl_text(mailbox, "backend"))
		printf("backend %s, which checks the rights again\n",
		       ctl_text(mailbox, "backend"));
	else
		printf("%s, which is not in `murderctl backend list`\n",
		       ctl_text(mailbox, "location"));
	if (is_true(mailbox, "quarantined"))
		printf(LABEL "in quarantine: no user sees it\n", "state:");
	print_entries(mailbox);
	printf(LABEL "%s\n", "rights:", *rights ? rights : "none");
	print_abilities("may:", rights, true);
	if (*rights)
		print_abilities("may not:", rights, false);
}

void ctl_print_explanation(const json_t *result)
{
	const json_t *alias = json_object_get(result, "alias");
	const json_t *user = json_object_get(result, "user");
	const json_t *mailbox = json_object_get(result, "mailbox");

	if (alias) {
		printf(LABEL "%s\n", "alias:", ctl_text(alias, "name"));
		print_list_line("delivers to:", alias, "users");
	} else if (user) {
		print_identity(user);
	} else {
		printf("This cluster has no such user; logins and mail go to "
		       "backend %s.\n",
		       ctl_text(result, "backend"));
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
	if (json_array_size(json_object_get(lookup, "groups")) > 0) {
		printf("  groups: ");
		print_names(lookup, "groups");
	}
	printf("  result: ");
	if (strcmp(result, "found") == 0) {
		printf("found ");
		print_names(lookup, "users");
	} else {
		printf("%s\n",
		       strcmp(result, "passed_on") == 0 ? "passed on" : result);
	}
}

void ctl_print_user_test(const json_t *result)
{
	printf("Login as %s (no password is checked):\n",
	       ctl_text(result, "name"));
	print_lookup(json_object_get(result, "login"));
	printf("Mail to %s:\n", ctl_text(result, "name"));
	print_lookup(json_object_get(result, "mail"));
}

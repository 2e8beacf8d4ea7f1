/*
 * Results of murderctl as text: tables for people.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text/units.h"
#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

static bool flag(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}

void ctl_print_count(uint64_t count, const char *one, const char *many)
{
	printf("%" PRIu64 " %s", count, count == 1 ? one : many);
}

void ctl_print_size(const char *before, uint64_t octets, const char *after)
{
	struct buf size = { 0 };

	units_format_size(octets, &size);
	printf("%s%s%s", before, buf_cstr(&size), after);
	buf_fini(&size);
}

static void print_user(const json_t *user)
{
	const char *backend = ctl_text(user, "backend");

	printf("%-32s  %6" PRIu64 "  %9" PRIu64 "  %s%s%s%s%s%s\n",
	       ctl_text(user, "name"), ctl_number(user, "group"),
	       ctl_number(user, "mailboxes"),
	       flag(user, "enabled") ? "" : "disabled",
	       flag(user, "no_login") ? " no-login" : "",
	       flag(user, "proxy") ? " proxy" : "",
	       flag(user, "admin") ? " admin" : "",
	       *backend ? " on backend " : "", backend);
}

static void print_user_heading(void)
{
	printf("%-32s  %6s  %9s  %s\n", "user", "group", "mailboxes", "");
}

const struct ctl_listing ctl_listing_users = {
	.key = "users",
	.if_empty = "no users",
	.heading = print_user_heading,
	.item = print_user,
};

/* On one line, or a line each. */
static void print_acl(bool inside, json_t *acl)
{
	const char *identifier;
	json_t *rights;

	json_object_foreach(acl, identifier, rights)
		printf(inside ? "  %s %s" : "%s %s\n", identifier,
		       json_string_value(rights));
}

static void print_mailbox(const json_t *mailbox)
{
	const char *folder = ctl_text(mailbox, "folder");

	printf("%-40s  ", *folder ? folder : ctl_text(mailbox, "name"));
	if (ctl_number(mailbox, "group"))
		printf("group %" PRIu64 " ", ctl_number(mailbox, "group"));
	else
		printf("%s ", ctl_text(mailbox, "location"));
	if (flag(mailbox, "quarantined"))
		printf("in quarantine ");
	print_acl(true, json_object_get(mailbox, "acl"));
	printf("\n");
}

const struct ctl_listing ctl_listing_mailboxes = {
	.key = "mailboxes",
	.item = print_mailbox,
};

void ctl_print_seen(const json_t *result)
{
	puts(ctl_text(result, "seen"));
}

void ctl_print_acl(const json_t *result)
{
	print_acl(false, json_object_get(result, "acl"));
}

void ctl_print_grants(const json_t *result)
{
	const json_t *grants = json_object_get(result, "grants");
	const json_t *grant;
	size_t index;

	if (!json_array_size(grants)) {
		printf("no grants\n");
		return;
	}
	json_array_foreach(grants, index, grant)
	{
		const char *servers = ctl_text(grant, "servers");

		printf("%-32s  %s%s\n", ctl_text(grant, "name"),
		       *servers ? servers : "read-only",
		       flag(grant, "authoritative") ? "  authoritative" : "");
	}
}

static void print_finding(const json_t *finding)
{
	if (json_object_get(finding, "store"))
		printf("  bodies: ");
	else if (json_object_get(finding, "files"))
		printf("  ");
	else
		printf("  group %" PRIu64 ": ", ctl_number(finding, "group"));
	puts(ctl_text(finding, "text"));
}

void ctl_print_verify(const json_t *result)
{
	const json_t *told = json_object_get(result, "told");
	uint64_t findings = ctl_number(result, "findings");
	const json_t *one;
	size_t index;

	ctl_print_count(ctl_number(result, "messages"), "message, ",
			"messages, ");
	ctl_print_count(ctl_number(result, "bodies"), "body", "bodies");
	ctl_print_size(", ", ctl_number(result, "octets"), " read\n");
	json_array_foreach(told, index, one) print_finding(one);
	if (findings > json_array_size(told))
		printf("  and %" PRIu64 " more\n",
		       findings - json_array_size(told));
	if (findings)
		ctl_print_count(findings, "error found\n", "errors found\n");
	else
		printf("no errors found\n");
}

void ctl_print_routes(const json_t *result)
{
	const char *text = json_string_value(json_object_get(result, "routes"));

	fputs(text ? text : "", stdout);
}

void ctl_print_scrub(const json_t *result)
{
	printf("scrub started in ");
	ctl_print_count(ctl_number(result, "groups"), "group", "groups");
	printf("; `murderctl status` reports replicas that differ\n");
}

void ctl_print_log_skip(const json_t *result)
{
	const json_t *names = json_object_get(result, "unreachable");

	printf("the entry is saved in %s\n", ctl_text(result, "saved"));
	for (size_t i = 0; i < json_array_size(names); i++)
		printf("%s is unreachable, and follows when it returns\n",
		       json_string_value(json_array_get(names, i)));
	puts("now restart murderd on the nodes that `murderctl status` names, "
	     "one at a time");
}

void ctl_print_sweep(const json_t *result)
{
	ctl_print_count(ctl_number(result, "bodies"), "body dropped",
			"bodies dropped");
	ctl_print_size(", ", ctl_number(result, "octets"), " freed\n");
	if (ctl_number(result, "compacted_files") == 0)
		return;
	ctl_print_count(ctl_number(result, "compacted_files"),
			"database file compacted", "database files compacted");
	ctl_print_size(", ", ctl_number(result, "compacted_bytes"), " freed\n");
}

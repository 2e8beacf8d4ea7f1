/*
 * Results of murderctl as text: tables for people.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/text/units.h"
#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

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

static void add_user_state(const json_t *user, struct buf *out)
{
	(void)ctl_expand(user,
			 "{?enabled||disabled}{?no_login| no-login}"
			 "{?dormant| dormant}{?proxy| proxy}{?admin| admin}",
			 out);
	if (*ctl_text(user, "backend"))
		buf_printf(out, " on backend %s", ctl_text(user, "backend"));
	if (field_is(user, "source_state", "gone"))
		buf_add_str(out, " gone from the source");
	else if (field_is(user, "source_state", "replaced"))
		buf_add_str(out, " held: the name may be another person's");
	else if (field_is(user, "source_state", "renamed"))
		buf_printf(out, " held: perhaps renamed to %s",
			   ctl_text(user, "source_name"));
}

static const struct ctl_column user_columns[] = {
	{ "user", -32, .text = "{name}" },
	{ "group", 6, .text = "{#group}" },
	{ "mailboxes", 9, .text = "{#mailboxes}" },
	{ "", .format = add_user_state },
	{ 0 },
};

const struct ctl_listing ctl_listing_users = {
	.key = "users",
	.if_empty = "no users",
	.columns = user_columns,
};

static void add_mailbox_name(const json_t *mailbox, struct buf *out)
{
	if (!ctl_expand(mailbox, "{folder}", out))
		buf_add_str(out, ctl_text(mailbox, "name"));
}

static void add_mailbox_state(const json_t *mailbox, struct buf *out)
{
	const char *identifier;
	json_t *rights;

	(void)ctl_expand(mailbox,
			 ctl_number(mailbox, "group") ? "group {#group} "
						      : "{location} ",
			 out);
	(void)ctl_expand(mailbox, "{?quarantined|in quarantine }", out);
	json_object_foreach(json_object_get(mailbox, "acl"), identifier, rights)
		buf_printf(out, "  %s %s", identifier,
			   json_string_value(rights));
}

static const struct ctl_column mailbox_columns[] = {
	{ .width = -40, .format = add_mailbox_name },
	{ .format = add_mailbox_state },
	{ 0 },
};

const struct ctl_listing ctl_listing_mailboxes = {
	.key = "mailboxes",
	.columns = mailbox_columns,
};

void ctl_print_seen(const json_t *result)
{
	puts(ctl_text(result, "seen"));
}

void ctl_print_acl(const json_t *result)
{
	const char *identifier;
	json_t *rights;

	json_object_foreach(json_object_get(result, "acl"), identifier, rights)
		printf("%s %s\n", identifier, json_string_value(rights));
}

static const struct ctl_column grants_columns[] = {
	{ .width = -32, .text = "{name}" },
	{ .text = "{servers}", .if_none = "read-only" },
	{ .text = "{?authoritative|authoritative}", .optional = true },
	{ 0 },
};

const struct ctl_listing ctl_listing_grants = {
	.key = "grants",
	.if_empty = "no grants",
	.columns = grants_columns,
};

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

	ctl_show(result, "{#messages|message|messages}, {#bodies|body|bodies}, "
			 "{size:octets} read\n");
	FIELD_EACH (told, one)
		print_finding(one);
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
	fputs(ctl_text(result, "routes"), stdout);
}

void ctl_print_scrub(const json_t *result)
{
	ctl_show(result, "scrub started in {#groups|group|groups}; `murderctl "
			 "status` reports replicas that differ\n");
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
	ctl_show(result,
		 "{#bodies|body|bodies} dropped, {size:octets} freed\n");
	if (ctl_number(result, "compacted_files") == 0)
		return;
	ctl_show(result,
		 "{#compacted_files|database file|database files} compacted, "
		 "{size:compacted_bytes} freed\n");
}

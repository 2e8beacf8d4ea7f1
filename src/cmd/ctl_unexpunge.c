/*
 * The results of `unexpunge`, and of its kin for events and cards, as text.
 * The help desk names folders in the same way.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/ctl.h"

void ctl_put_mailbox(const json_t *item, FILE *to)
{
	if (json_object_get(item, "user"))
		fprintf(to, "%s %s", ctl_text(item, "user"),
			ctl_text(item, "folder"));
	else
		fputs(ctl_text(item, "name"), to);
}

void ctl_print_failed_folders(const json_t *result)
{
	const json_t *failures = json_object_get(result, "failures");
	uint64_t more =
		ctl_number(result, "incomplete") - json_array_size(failures);

	for (size_t i = 0; i < json_array_size(failures); i++) {
		const json_t *item = json_array_get(failures, i);

		fputs("murderctl: incomplete: ", stderr);
		ctl_put_mailbox(item, stderr);
		fprintf(stderr, ": %s\n", ctl_text(item, "error"));
	}
	if (more > 0)
		fprintf(stderr,
			"murderctl: incomplete: %" PRIu64 " more folders\n",
			more);
}

static void print_mailbox(const json_t *item)
{
	if (json_object_get(item, "user"))
		printf("%s ", ctl_text(item, "user"));
	fputs(ctl_text(item,
		       json_object_get(item, "folder") ? "folder" : "name"),
	      stdout);
}

static void add_subject(const json_t *message, struct buf *out)
{
	buf_add_str(out, ctl_text(message, "subject"));
	if (field_is(message, "cause", "expiry"))
		buf_add_str(out, "  (expired)");
	else if (field_is(message, "cause", "admin"))
		buf_add_str(out, "  (by an administrator)");
}

static const struct ctl_column message_columns[] = {
	{ "id", 8, .text = "{#id}" },
	{ "expunged", -19, .text = "{time:expunged_ms}" },
	{ "size", 10, .text = "{size:bytes}" },
	{ "from", -28, .text = "{from}" },
	{ "subject", .format = add_subject },
	{ 0 },
};

/* A table for each mailbox. */
static void print_list(const json_t *messages)
{
	const char *mailbox = NULL;
	struct table table = { 0 };
	const json_t *message;

	FIELD_EACH (messages, message) {
		if (!mailbox || !field_is(message, "name", mailbox)) {
			mailbox = ctl_text(message, "name");
			print_mailbox(message);
			puts(":");
			table = (struct table){ 0 };
			ctl_table_begin(&table, message_columns);
		}
		ctl_table_add(&table, message_columns, message);
		ctl_table_print(&table);
	}
}

void ctl_print_unexpunged(const json_t *result)
{
	const json_t *mailbox;
	const char *action = ctl_text(result, "action");

	ctl_print_failed_folders(result);
	if (ctl_number(result, "count") == 0) {
		if (ctl_number(result, "incomplete") == 0)
			printf("no such expunged messages are kept\n");
		return;
	}
	if (strcmp(action, "list") == 0) {
		print_list(json_object_get(result, "messages"));
		ctl_show(result,
			 "{#count|message|messages} can be brought back\n");
		return;
	}
	FIELD_EACH (json_object_get(result, "mailboxes"), mailbox) {
		print_mailbox(mailbox);
		ctl_show(mailbox, ": {#messages|message|messages}");
		printf(" %s\n", strcmp(action, "purge") == 0 ? "destroyed"
							     : "brought back");
	}
}

/* ---- deleted events and cards ---- */

static const struct ctl_column entry_columns[] = {
	{ .text = "{time:deleted_ms}" },
	{ .width = -40, .text = "{entry}" },
	{ .text = "{title}" },
	{ 0 },
};

void ctl_print_deleted_entries(const json_t *result)
{
	uint64_t count = ctl_number(result, "count");

	ctl_show_table(result, "entries", entry_columns);
	printf("%" PRIu64 " can be brought back\n", count);
	if (count > field_length(result, "entries"))
		puts("not all are listed; choose fewer with --since");
}

void ctl_print_undeleted_entries(const json_t *result)
{
	const json_t *entries = json_object_get(result, "skipped_entries");

	for (size_t i = 0; i < json_array_size(entries); i++)
		printf("%s: skipped, because its name or UID is in use\n",
		       ctl_text(json_array_get(entries, i), "entry"));
	ctl_show(result, "{#count} brought back, {#skipped} skipped\n");
}

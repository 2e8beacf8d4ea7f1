/*
 * The results of `unexpunge`, and of its kin for events and cards, as text.
 * The help desk names folders in the same way.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text/units.h"
#include "cmd/ctl.h"
#include "cmd/ctl_time.h"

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

static const char *cause_of(const json_t *message)
{
	const char *cause = ctl_text(message, "cause");

	if (strcmp(cause, "expiry") == 0)
		return "  (expired)";
	return strcmp(cause, "admin") == 0 ? "  (by an administrator)" : "";
}

static void print_list(const json_t *messages)
{
	const char *mailbox = NULL;
	struct buf size = { 0 };

	for (size_t i = 0; i < json_array_size(messages); i++) {
		const json_t *message = json_array_get(messages, i);

		if (!mailbox ||
		    strcmp(mailbox, ctl_text(message, "name")) != 0) {
			mailbox = ctl_text(message, "name");
			print_mailbox(message);
			printf(":\n%8s  %-19s  %10s  %-28s  %s\n", "id",
			       "expunged", "size", "from", "subject");
		}
		buf_clear(&size);
		units_format_size(ctl_number(message, "bytes"), &size);
		printf("%8" PRIu64 "  ", ctl_number(message, "id"));
		ctl_time_print(ctl_number(message, "expunged_ms"));
		printf("  %10s  %-28s  %s%s\n", buf_cstr(&size),
		       ctl_text(message, "from"), ctl_text(message, "subject"),
		       cause_of(message));
	}
	buf_fini(&size);
}

void ctl_print_unexpunged(const json_t *result)
{
	const json_t *mailboxes = json_object_get(result, "mailboxes");
	const char *action = ctl_text(result, "action");

	ctl_print_failed_folders(result);
	if (ctl_number(result, "count") == 0) {
		if (ctl_number(result, "incomplete") == 0)
			printf("no such expunged messages are kept\n");
		return;
	}
	if (strcmp(action, "list") == 0) {
		print_list(json_object_get(result, "messages"));
		ctl_print_count(ctl_number(result, "count"), "message",
				"messages");
		printf(" can be brought back\n");
		return;
	}
	for (size_t i = 0; i < json_array_size(mailboxes); i++) {
		const json_t *mailbox = json_array_get(mailboxes, i);

		print_mailbox(mailbox);
		fputs(": ", stdout);
		ctl_print_count(ctl_number(mailbox, "messages"), "message",
				"messages");
		printf(" %s\n", strcmp(action, "purge") == 0 ? "destroyed"
							     : "brought back");
	}
}

/* ---- deleted events and cards ---- */

void ctl_print_deleted_entries(const json_t *result)
{
	const json_t *entries = json_object_get(result, "entries");
	uint64_t count = ctl_number(result, "count");

	for (size_t i = 0; i < json_array_size(entries); i++) {
		const json_t *entry = json_array_get(entries, i);

		ctl_time_print(ctl_number(entry, "deleted_ms"));
		printf("  %-40s  %s\n", ctl_text(entry, "entry"),
		       ctl_text(entry, "title"));
	}
	printf("%" PRIu64 " can be brought back\n", count);
	if (count > json_array_size(entries))
		puts("not all are listed; choose fewer with --since");
}

void ctl_print_undeleted_entries(const json_t *result)
{
	const json_t *entries = json_object_get(result, "skipped_entries");

	for (size_t i = 0; i < json_array_size(entries); i++)
		printf("%s: skipped, because its name or UID is in use\n",
		       ctl_text(json_array_get(entries, i), "entry"));
	printf("%" PRIu64 " brought back, %" PRIu64 " skipped\n",
	       ctl_number(result, "count"), ctl_number(result, "skipped"));
}

/*
 * The results of `unexpunge`, and of its kin for events and cards, as text.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/units.h"
#include "cmd/ctl.h"
#include "cmd/ctl_time.h"

static const char *mailbox_of(const json_t *item)
{
	return ctl_text(item,
			json_object_get(item, "folder") ? "folder" : "name");
}

static void print_list(const json_t *messages)
{
	const char *mailbox = NULL;
	struct buf size = { 0 };

	for (size_t i = 0; i < json_array_size(messages); i++) {
		const json_t *message = json_array_get(messages, i);

		if (!mailbox || strcmp(mailbox, mailbox_of(message)) != 0) {
			mailbox = mailbox_of(message);
			printf("%s:\n%8s  %-19s  %10s  %-28s  %s\n", mailbox,
			       "id", "expunged", "size", "from", "subject");
		}
		buf_clear(&size);
		units_format_size(ctl_number(message, "bytes"), &size);
		printf("%8" PRIu64 "  ", ctl_number(message, "id"));
		ctl_time_print(ctl_number(message, "expunged_ms"));
		printf("  %10s  %-28s  %s\n", buf_cstr(&size),
		       ctl_text(message, "from"), ctl_text(message, "subject"));
	}
	buf_fini(&size);
}

void ctl_print_unexpunged(const json_t *result)
{
	const json_t *mailboxes = json_object_get(result, "mailboxes");
	const char *action = ctl_text(result, "action");

	if (ctl_number(result, "count") == 0) {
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

		printf("%s: ", mailbox_of(mailbox));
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

/*
 * Results of `mailbox deleted`, `mailbox undelete` and `mailbox purge` as text.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/text/units.h"
#include "cmd/ctl.h"
#include "cmd/ctl_time.h"
#include "cmd/ctl_listing.h"

static void print_time(uint64_t ms)
{
	ctl_time_print_minute(ms);
	printf("  ");
}

static void print_sizes(const json_t *mailbox)
{
	struct buf size = { 0 };

	if (!json_object_get(mailbox, "messages")) {
		printf("%8s  %11s  ", "-", "-");
		return;
	}
	units_format_size(ctl_number(mailbox, "octets"), &size);
	printf("%8" PRIu64 "  %11s  ", ctl_number(mailbox, "messages"),
	       buf_cstr(&size));
	buf_fini(&size);
}

static void print_heading(void)
{
	printf("%6s  %-16s  %-16s  %8s  %11s  %s\n", "id", "deleted",
	       "kept until", "messages", "size", "mailbox");
}

static void print_mailbox(const json_t *mailbox)
{
	bool has_folder = json_object_get(mailbox, "folder") != NULL;
	uint64_t count = ctl_number(mailbox, "mailboxes");

	printf("%6" PRIu64 "  ", ctl_number(mailbox, "id"));
	print_time(ctl_number(mailbox, "deleted_ms"));
	print_time(ctl_number(mailbox, "expires_ms"));
	print_sizes(mailbox);
	printf("%s", ctl_text(mailbox, has_folder ? "folder" : "name"));
	if (count > 1)
		printf(" and %" PRIu64 " more", count - 1);
	if (json_object_get(mailbox, "former_user"))
		printf(" (of an earlier user of this name)");
	printf("\n");
}

const struct ctl_listing ctl_listing_deleted = {
	.key = "mailboxes",
	.if_empty = "no deleted mailboxes",
	.heading = print_heading,
	.item = print_mailbox,
};

void ctl_print_undeleted(const json_t *result)
{
	const char *user = ctl_text(result, "user_added");
	const json_t *account = json_object_get(result, "account");
	const json_t *losses = json_object_get(result, "not_restored");

	ctl_print_count(json_array_size(json_object_get(result, "undeleted")),
			"mailbox undeleted\n", "mailboxes undeleted\n");
	if (json_is_true(json_object_get(account, "password")))
		printf("the user %s was added again, with the old password\n",
		       user);
	else if (*user)
		printf("the user %s was added again, without a password: set "
		       "one with `murderctl user passwd`\n",
		       user);
	if (json_is_true(json_object_get(account, "administrator")))
		printf("%s is an administrator again\n", user);
	if (json_is_false(json_object_get(account, "enabled")))
		printf("%s is still disabled\n", user);
	for (size_t i = 0; i < json_array_size(losses); i++)
		printf("not restored: %s\n",
		       json_string_value(json_array_get(losses, i)));
}

void ctl_print_purged(const json_t *result)
{
	ctl_print_count(json_array_size(json_object_get(result, "purged")),
			"mailbox purged", "mailboxes purged");
	ctl_print_size(", ", ctl_number(result, "octets"),
		       " freed on this node\n");
}

/*
 * Results of `mailbox deleted`, `mailbox undelete` and `mailbox purge` as text.
 */
#include <inttypes.h>
#include <stdio.h>

#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

static void add_name(const json_t *mailbox, struct buf *out)
{
	bool has_folder = json_object_get(mailbox, "folder") != NULL;
	uint64_t count = ctl_number(mailbox, "mailboxes");

	buf_add_str(out, ctl_text(mailbox, has_folder ? "folder" : "name"));
	if (count > 1)
		buf_printf(out, " and %" PRIu64 " more", count - 1);
	if (json_object_get(mailbox, "former_user"))
		buf_add_str(out, " (of an earlier user of this name)");
}

static const struct ctl_column columns[] = {
	{ "id", 6, .text = "{#id}" },
	{ "deleted", -16, .text = "{minute:deleted_ms}" },
	{ "kept until", -16, .text = "{minute:expires_ms}" },
	{ "messages", 8, .text = "{#messages}", .if_none = "-" },
	{ "size", 11, .text = "{size:octets}", .if_none = "-" },
	{ "mailbox", .format = add_name },
	{ 0 },
};

const struct ctl_listing ctl_listing_deleted = {
	.key = "mailboxes",
	.if_empty = "no deleted mailboxes",
	.columns = columns,
};

void ctl_print_undeleted(const json_t *result)
{
	const char *user = ctl_text(result, "user_added");
	const json_t *account = json_object_get(result, "account");
	const json_t *losses = json_object_get(result, "not_restored");

	ctl_print_count(field_length(result, "undeleted"),
			"mailbox undeleted\n", "mailboxes undeleted\n");
	if (field_flag(account, "password"))
		printf("the user %s was added again, with the old password\n",
		       user);
	else if (*user)
		printf("the user %s was added again, without a password: set "
		       "one with `murderctl user passwd`\n",
		       user);
	if (field_flag(account, "dormant"))
		printf("%s is dormant: `murderctl user set --wake` allows "
		       "logins "
		       "and lets its rules send mail\n",
		       user);
	if (field_flag(account, "administrator"))
		printf("%s is an administrator again\n", user);
	if (json_is_false(json_object_get(account, "enabled")))
		printf("%s is still disabled\n", user);
	for (size_t i = 0; i < json_array_size(losses); i++)
		printf("not restored: %s\n",
		       json_string_value(json_array_get(losses, i)));
}

void ctl_print_purged(const json_t *result)
{
	ctl_print_count(field_length(result, "purged"), "mailbox purged",
			"mailboxes purged");
	ctl_show(result, ", {size:octets} freed on this node\n");
}

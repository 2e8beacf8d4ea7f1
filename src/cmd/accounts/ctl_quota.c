/*
 * Results of the `quota` commands as text.
 */
#include <stdio.h>

#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

static void add_full(const json_t *row, struct buf *out)
{
	if (ctl_number(row, "percent") >= 100)
		buf_add_str(out, "full");
}

/* Null stands for no limit, or an unknown usage. */
/* clang-format off */
#define QUOTA_COLUMNS(first) {                                           \
	{ first, -32, .text = "{name}" },                                \
	{ "size", 10, .text = "{size:bytes}", .if_none = "?" },          \
	{ "limit", 10, .text = "{size:limit_bytes}", .if_none = "none" }, \
	{ "messages", 8, .text = "{#messages}", .if_none = "?" },        \
	{ "limit", 8, .text = "{#limit_messages}", .if_none = "none" },  \
	{ "used", 6, .text = "{#percent} %", .optional = true },         \
	{ .format = add_full, .optional = true },                        \
	{ 0 } }
/* clang-format on */

static const struct ctl_column user_columns[] = QUOTA_COLUMNS("user");
static const struct ctl_column root_columns[] = QUOTA_COLUMNS("name");

void ctl_print_quotas(const json_t *result)
{
	if (field_length(result, "quotas") == 0)
		printf("no domain has a quota\n");
	else
		ctl_show_table(result, "quotas", root_columns);
}

const struct ctl_listing ctl_listing_quotas = {
	.key = "users",
	.if_empty = "no users",
	.columns = user_columns,
};

void ctl_print_quota_default(const json_t *result)
{
	bool has_size = json_is_integer(json_object_get(result, "limit_bytes"));
	bool has_count =
		json_is_integer(json_object_get(result, "limit_messages"));

	ctl_show(result, has_size ? "size:     {size:limit_bytes}\n"
				  : "size:     no limit\n");
	ctl_show(result, has_count ? "messages: {#limit_messages}\n"
				   : "messages: no limit\n");
}

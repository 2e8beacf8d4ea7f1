/*
 * Results of the `quota` commands as text.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/text/units.h"
#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

/* `absent` stands for null: no limit, or an unknown usage. */
static void print_value(const json_t *object, const char *key, bool is_size,
			int width, const char *absent)
{
	struct buf text = { 0 };

	if (!json_is_integer(json_object_get(object, key)))
		buf_add_str(&text, absent);
	else if (is_size)
		units_format_size(ctl_number(object, key), &text);
	else
		buf_add_u64(&text, ctl_number(object, key));
	printf("%*s", width, buf_cstr(&text));
	buf_fini(&text);
}

static void print_user(const json_t *user)
{
	uint64_t percent = ctl_number(user, "percent");

	printf("%-32s", ctl_text(user, "name"));
	print_value(user, "bytes", true, 12, "?");
	print_value(user, "limit_bytes", true, 12, "none");
	print_value(user, "messages", false, 10, "?");
	print_value(user, "limit_messages", false, 10, "none");
	if (json_is_integer(json_object_get(user, "percent")))
		printf("  %4" PRIu64 " %%%s", percent,
		       percent >= 100 ? "  full" : "");
	printf("\n");
}

static void print_columns(const char *first)
{
	printf("%-32s%12s%12s%10s%10s%8s\n", first, "size", "limit", "messages",
	       "limit", "used");
}

static void print_heading(void)
{
	print_columns("user");
}

void ctl_print_quotas(const json_t *result)
{
	const json_t *rows = json_object_get(result, "quotas");

	if (json_array_size(rows) == 0)
		printf("no domain has a quota\n");
	else
		print_columns("name");
	for (size_t i = 0; i < json_array_size(rows); i++)
		print_user(json_array_get(rows, i));
}

const struct ctl_listing ctl_listing_quotas = {
	.key = "users",
	.if_empty = "no users",
	.heading = print_heading,
	.item = print_user,
};

void ctl_print_quota_default(const json_t *result)
{
	printf("size:     ");
	print_value(result, "limit_bytes", true, 0, "no limit");
	printf("\nmessages: ");
	print_value(result, "limit_messages", false, 0, "no limit");
	printf("\n");
}

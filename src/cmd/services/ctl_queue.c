/*
 * Results of `queue list` and `queue flush` as text.
 */
#include <inttypes.h>
#include <stdio.h>

#include "cmd/ctl.h"
#include "cmd/ctl_time.h"
#include "cmd/ctl_listing.h"

static void print_unavailable(const json_t *result)
{
	const json_t *groups = json_object_get(result, "unavailable_groups");

	for (size_t i = 0; i < json_array_size(groups); i++)
		printf("group %" JSON_INTEGER_FORMAT " is unavailable and was "
		       "left out; see `murderctl status`\n",
		       json_integer_value(json_array_get(groups, i)));
}

static void print_message(const json_t *message)
{
	printf("%-10s  %-8s  ", ctl_text(message, "id"),
	       ctl_text(message, "kind"));
	ctl_time_print_minute(ctl_number(message, "queued_ms"));
	printf("  %10" PRIu64 "  %s -> %s\n", ctl_number(message, "bytes"),
	       ctl_text(message, "user"), ctl_text(message, "to"));
	if (ctl_number(message, "attempts") == 0)
		return;
	printf("%12sattempt %" PRIu64 ": %s; next at ", "",
	       ctl_number(message, "attempts"), ctl_text(message, "error"));
	if (ctl_number(message, "due_ms") > 0)
		ctl_time_print_minute(ctl_number(message, "due_ms"));
	else
		printf("once");
	printf("\n");
}

static void print_heading(void)
{
	printf("%-10s  %-8s  %-16s  %10s  %s\n", "id", "kind", "queued",
	       "bytes", "user -> recipient");
}

static void print_end(const json_t *result, uint64_t count)
{
	uint64_t total = ctl_number(result, "total");

	if (count == 0 && ctl_number(result, "failed") == 0)
		printf("the queue is empty\n");
	if (total > count)
		printf("and %" PRIu64 " more\n", total - count);
	print_unavailable(result);
}

const struct ctl_listing ctl_listing_queue = {
	.key = "messages",
	.heading = print_heading,
	.item = print_message,
	.end = print_end,
};

void ctl_print_queue_flushed(const json_t *result)
{
	ctl_print_count(ctl_number(result, "total"), "message is due now\n",
			"messages are due now\n");
	print_unavailable(result);
}

/*
 * Results of `events list` and `events drop` as text.
 */
#include <stdio.h>

#include "cmd/ctl.h"

static void add_oldest(const json_t *row, struct buf *out)
{
	(void)ctl_expand(
		row, ctl_number(row, "queued") > 0 ? "{minute:oldest_ms}" : "-",
		out);
}

static const struct ctl_column columns[] = {
	{ "receiver", -32, .text = "{name}" },
	{ "groups", 6, .text = "{#groups}" },
	{ "queued", 8, .text = "{#queued}" },
	{ "dropped", 8, .text = "{#dropped}" },
	{ "oldest", .format = add_oldest },
	{ 0 },
};

void ctl_print_events(const json_t *result)
{
	if (field_length(result, "receivers") == 0)
		printf("no queues\n");
	else
		ctl_show_table(result, "receivers", columns);
}

void ctl_print_events_dropped(const json_t *result)
{
	const json_t *row =
		json_array_get(json_object_get(result, "receivers"), 0);

	ctl_show(row, "{#queued|event was|events were} dropped\n");
}

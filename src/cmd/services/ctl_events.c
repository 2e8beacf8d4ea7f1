/*
 * Results of `events list` and `events drop` as text.
 */
#include <inttypes.h>
#include <stdio.h>

#include "cmd/ctl.h"
#include "cmd/ctl_time.h"

void ctl_print_events(const json_t *result)
{
	const json_t *receivers = json_object_get(result, "receivers");

	if (json_array_size(receivers) == 0)
		printf("no queues\n");
	else
		printf("%-32s%8s%10s%10s  %s\n", "receiver", "groups", "queued",
		       "dropped", "oldest");
	for (size_t i = 0; i < json_array_size(receivers); i++) {
		const json_t *row = json_array_get(receivers, i);

		printf("%-32s%8" PRIu64 "%10" PRIu64 "%10" PRIu64 "  ",
		       ctl_text(row, "name"), ctl_number(row, "groups"),
		       ctl_number(row, "queued"), ctl_number(row, "dropped"));
		if (ctl_number(row, "queued") > 0)
			ctl_time_print_minute(ctl_number(row, "oldest_ms"));
		else
			printf("-");
		printf("\n");
	}
}

void ctl_print_events_dropped(const json_t *result)
{
	const json_t *row =
		json_array_get(json_object_get(result, "receivers"), 0);

	ctl_print_count(ctl_number(row, "queued"), "event was dropped\n",
			"events were dropped\n");
}

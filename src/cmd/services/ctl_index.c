/*
 * The result of `index status`, `index update` and `index rebuild` as text.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/ctl.h"

static void print_state(const json_t *result)
{
	const json_t *progress = json_object_get(result, "progress");
	const char *state = ctl_text(result, "state");

	printf("the search index ");
	if (progress)
		printf("is being updated: %" PRIu64 " of %" PRIu64
		       " messages\n",
		       ctl_number(progress, "done"),
		       ctl_number(progress, "of"));
	else if (strcmp(state, "no_space") == 0)
		printf("is paused: less than twice store.space_min is free\n");
	else if (strcmp(state, "failing") == 0)
		printf("cannot be written; see the log of murderd\n");
	else
		printf("is up to date\n");
}

void ctl_print_index(const json_t *result)
{
	if (strcmp(ctl_text(result, "state"), "off") == 0) {
		printf("the search index is off; the setting search.index "
		       "turns it on\n");
		return;
	}
	print_state(result);
	ctl_print_count(ctl_number(result, "messages"), "message in ",
			"messages in ");
	ctl_print_count(ctl_number(result, "files"), "file", "files");
	ctl_print_size(" (", ctl_number(result, "bytes"), ")\n");
	printf("since the start: ");
	ctl_print_count(ctl_number(result, "searches"), "search, ",
			"searches, ");
	ctl_print_count(ctl_number(result, "ruled_out"), "message ruled out, ",
			"messages ruled out, ");
	ctl_print_count(ctl_number(result, "discarded"), "file discarded\n",
			"files discarded\n");
}

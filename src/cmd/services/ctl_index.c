/*
 * The result of `index status`, `index update` and `index rebuild` as text.
 */
#include <stdio.h>
#include <string.h>

#include "cmd/ctl.h"

static void print_state(const json_t *result)
{
	const json_t *progress = json_object_get(result, "progress");
	const char *state = ctl_text(result, "state");

	printf("the search index ");
	if (progress)
		ctl_show(progress,
			 "is being updated: {#done} of {#of} messages\n");
	else if (strcmp(state, "no_space") == 0)
		printf("is paused: less than twice store.space_min is free\n");
	else if (strcmp(state, "failing") == 0)
		printf("cannot be written; see the log of murderd\n");
	else
		printf("is up to date\n");
}

void ctl_print_index(const json_t *result)
{
	if (field_is(result, "state", "off")) {
		printf("the search index is off; the setting search.index "
		       "turns it on\n");
		return;
	}
	print_state(result);
	ctl_show(result,
		 "{#messages|message|messages} in {#files|file|files} "
		 "({size:bytes})\nsince the start: "
		 "{#searches|search|searches}, {#ruled_out|message|messages} "
		 "ruled out, {#discarded|file|files} discarded\n");
}

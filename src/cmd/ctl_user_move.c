/*
 * The results of `user move` and `rebalance` as text.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/ctl.h"

void ctl_print_user_move(const json_t *result)
{
	const char *state = ctl_text(result, "state");
	const char *name = ctl_text(result, "name");
	uint64_t to = ctl_number(result, "to");

	if (strcmp(state, "unchanged") == 0)
		printf("%s is already in group %" PRIu64 "\n", name, to);
	else if (strcmp(state, "cancelled") == 0)
		printf("the move is cancelled; %s stays in group %" PRIu64 "\n",
		       name, to);
	else
		printf("%s %s from group %" PRIu64 " to group %" PRIu64 "\n",
		       strcmp(state, "moved") == 0 ? "moved" : "moving", name,
		       ctl_number(result, "from"), to);
}

void ctl_print_rebalance(const json_t *result)
{
	const json_t *moves = json_object_get(result, "moves");
	const json_t *groups = json_object_get(result, "groups");
	bool dry = json_is_true(json_object_get(result, "dry"));
	const json_t *one;
	size_t index;

	json_array_foreach(moves, index, one)
		printf("%s %s from group %" PRIu64 " to group %" PRIu64 "\n",
		       dry ? "would move" : "moved", ctl_text(one, "name"),
		       ctl_number(one, "from"), ctl_number(one, "to"));
	if (json_array_size(moves) == 0) {
		printf("no user needs to move\n");
		return;
	}
	printf("\n%5s  %6s  %8s  %8s\n", "group", "weight", "before", "after");
	json_array_foreach(groups, index, one) printf(
		"%5" PRIu64 "  %6" PRIu64 "  %8" PRIu64 "  %8" PRIu64 "\n",
		ctl_number(one, "group"), ctl_number(one, "weight"),
		ctl_number(one, "before"), ctl_number(one, "after"));
}

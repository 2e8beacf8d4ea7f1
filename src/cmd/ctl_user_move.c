/*
 * The results of `user move` and `rebalance` as text.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/ctl.h"
#include "cmd/listing/ctl_listing.h"

static void print_move(const char *verb, const json_t *move)
{
	printf("%s %s from group %" PRIu64 " to group %" PRIu64 "\n", verb,
	       ctl_text(move, "name"), ctl_number(move, "from"),
	       ctl_number(move, "to"));
}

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
		print_move(strcmp(state, "moved") == 0 ? "moved" : "moving",
			   result);
}

static void print_moved(const json_t *move)
{
	print_move("moved", move);
}

static void print_planned(const json_t *move)
{
	print_move("would move", move);
}

static void print_groups(const json_t *result, uint64_t moves)
{
	const json_t *groups = json_object_get(result, "groups");
	const json_t *one;
	size_t index;

	if (moves == 0)
		return;
	printf("\n%5s  %6s  %8s  %8s\n", "group", "weight", "before", "after");
	json_array_foreach(groups, index, one) printf(
		"%5" PRIu64 "  %6" PRIu64 "  %8" PRIu64 "  %8" PRIu64 "\n",
		ctl_number(one, "group"), ctl_number(one, "weight"),
		ctl_number(one, "before"), ctl_number(one, "after"));
}

const struct ctl_listing ctl_listing_moves = {
	.key = "moves",
	.if_empty = "no user needs to move",
	.item = print_moved,
	.dry_item = print_planned,
	.end = print_groups,
};

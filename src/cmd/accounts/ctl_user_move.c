/*
 * The results of `user move` and `rebalance` as text.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

static bool is_set(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}

static void print_move(const char *verb, const json_t *move)
{
	printf("%s %s%s from group %" PRIu64 " to group %" PRIu64, verb,
	       is_set(move, "shared") ? "shared folder " : "",
	       ctl_text(move, "name"), ctl_number(move, "from"),
	       ctl_number(move, "to"));
	if (json_object_get(move, "bytes"))
		ctl_print_size(" (", ctl_number(move, "bytes"), ")");
	printf("\n");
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

static void print_replica_move(const json_t *move)
{
	const char *to = ctl_text(move, "to");

	printf("would %s a %s of ", *to ? "move" : "remove",
	       is_set(move, "vote_only") ? "vote" : "replica");
	if (ctl_number(move, "group") == 0)
		printf("the directory");
	else
		printf("group %" PRIu64, ctl_number(move, "group"));
	printf(" from %s%s%s", ctl_text(move, "from"), *to ? " to " : "", to);
	if (!is_set(move, "vote_only"))
		ctl_print_size(" (", ctl_number(move, "bytes"), ")");
	printf(": %s\n", ctl_text(move, "reason"));
}

/* `before` and `after` count a group's homes, or a node's replicas. */
static void print_table(const char *what, const json_t *rows)
{
	const json_t *row;
	int width = 5;

	for (size_t i = 0; (row = json_array_get(rows, i)); i++)
		if (json_object_get(row, "name") &&
		    (int)strlen(ctl_text(row, "name")) > width)
			width = (int)strlen(ctl_text(row, "name"));
	printf("\n%*s  %6s  %8s  %8s  mail\n", width, what, "weight", "before",
	       "after");
	for (size_t i = 0; (row = json_array_get(rows, i)); i++) {
		if (json_object_get(row, "name"))
			printf("%*s", width, ctl_text(row, "name"));
		else
			printf("%*" PRIu64, width, ctl_number(row, "group"));
		printf("  %6" PRIu64 "  %8" PRIu64 "  %8" PRIu64,
		       ctl_number(row, "weight"), ctl_number(row, "before"),
		       ctl_number(row, "after"));
		if (json_object_get(row, "bytes_after")) {
			ctl_print_size("  ", ctl_number(row, "bytes_before"),
				       "");
			ctl_print_size(" -> ", ctl_number(row, "bytes_after"),
				       "");
		}
		printf("\n");
	}
}

static void print_summary(const json_t *result, uint64_t moves)
{
	const json_t *replicas = json_object_get(result, "replica_moves");
	const json_t *nodes = json_object_get(result, "nodes");

	for (size_t i = 0; i < json_array_size(replicas); i++)
		print_replica_move(json_array_get(replicas, i));
	if (moves > 0)
		print_table("group", json_object_get(result, "groups"));
	if (json_array_size(nodes) > 1)
		print_table("node", nodes);
	if (replicas && moves + json_array_size(replicas) > 0) {
		ctl_print_size("\nwould move ", ctl_number(result, "bytes"),
			       " between groups");
		ctl_print_size(" and ", ctl_number(result, "replica_bytes"),
			       " between nodes\n");
	}
	if (is_set(result, "users_only"))
		printf("shared folders and replicas stay until the upgrade is "
		       "finished\n");
}

const struct ctl_listing ctl_listing_moves = {
	.key = "moves",
	.if_empty = "no user needs to move",
	.item = print_moved,
	.dry_item = print_planned,
	.end = print_summary,
};

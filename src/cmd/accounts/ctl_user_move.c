/*
 * The results of `user move` and `rebalance` as text.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

static void print_move(const char *verb, const json_t *move)
{
	fputs(verb, stdout);
	ctl_show(move, " {?shared|shared folder }{name} from group {#from} to "
		       "group {#to}");
	if (json_object_get(move, "bytes"))
		ctl_print_size(" (", ctl_number(move, "bytes"), ")");
	printf("\n");
}

void ctl_print_user_move(const json_t *result)
{
	const char *state = ctl_text(result, "state");

	if (strcmp(state, "unchanged") == 0)
		ctl_show(result, "{name} is already in group {#to}\n");
	else if (strcmp(state, "cancelled") == 0)
		ctl_show(result, "the move is cancelled; {name} stays in group "
				 "{#to}\n");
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
	       field_flag(move, "vote_only") ? "vote" : "replica");
	if (ctl_number(move, "group") == 0)
		printf("the directory");
	else
		printf("group %" PRIu64, ctl_number(move, "group"));
	printf(" from %s%s%s", ctl_text(move, "from"), *to ? " to " : "", to);
	if (!field_flag(move, "vote_only"))
		ctl_print_size(" (", ctl_number(move, "bytes"), ")");
	printf(": %s\n", ctl_text(move, "reason"));
}

/* `before` and `after` count a group's homes, or a node's replicas. */
static void print_table(const json_t *result, const char *key, const char *what,
			const char *name)
{
	const struct ctl_column columns[] = {
		{ what, 5, TABLE_FIT_ALL, .text = name },
		{ "weight", 6, .text = "{#weight}" },
		{ "before", 8, .text = "{#before}" },
		{ "after", 8, .text = "{#after}" },
		{ "mail", .text = "{size:bytes_before} -> {size:bytes_after}",
		  .optional = true },
		{ 0 },
	};

	putchar('\n');
	ctl_show_table(result, key, columns);
}

static void print_summary(const json_t *result, uint64_t moves)
{
	const json_t *replicas = json_object_get(result, "replica_moves");

	for (size_t i = 0; i < json_array_size(replicas); i++)
		print_replica_move(json_array_get(replicas, i));
	if (moves > 0)
		print_table(result, "groups", "group", "{#group}");
	if (field_length(result, "nodes") > 1)
		print_table(result, "nodes", "node", "{name}");
	if (replicas && moves + json_array_size(replicas) > 0)
		ctl_show(result, "\nwould move {size:bytes} between groups and "
				 "{size:replica_bytes} between nodes\n");
}

const struct ctl_listing ctl_listing_moves = {
	.key = "moves",
	.if_empty = "no user needs to move",
	.item = print_moved,
	.dry_item = print_planned,
	.end = print_summary,
};

/*
 * The result of `rebalance` as text.
 */
#include <stdio.h>

#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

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
	.item = "moved " CTL_USER_MOVE,
	.dry_item = "would move " CTL_USER_MOVE,
	.after = "{each replica_moves}"
		 "would {if to}move{else}remove{end} a "
		 "{?vote_only|vote|replica} "
		 "of {if group}group {#group}{else}the directory{end} "
		 "from {from}{if to} to {to}{end}"
		 "{if !vote_only} ({size:bytes}){end}: {reason}\n{end}",
	.end = print_summary,
};

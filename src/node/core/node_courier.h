/*
 * The courier and the repair of a running node: what they have to know of
 * directory and groups.
 */
#ifndef SERVER_NODE_COURIER_H
#define SERVER_NODE_COURIER_H

#include <stdbool.h>
#include <stddef.h>

struct courier;
struct courier_targets;
struct node;
struct repair;

/* The groups are open. The repair needs node->courier. */
struct courier *node_courier_new(struct node *node);
struct repair *node_repair_new(struct node *node);

/* This node has links to a majority of these voters. Any thread. */
bool node_reaches_majority(const struct node *node,
			   const struct courier_targets *targets);

/*
 * The largest message for the group of `targets` that should travel inside its
 * command now (upload_keep); 0: none. Any thread.
 */
size_t node_inline_max(const struct node *node,
		       const struct courier_targets *targets);

/* Bodies may be missing that can be had. Any thread. */
void node_run_repair(struct node *node);

#endif

/*
 * The courier and the repair of a running node: what they have to know of
 * directory and groups.
 */
#ifndef SERVER_NODE_COURIER_H
#define SERVER_NODE_COURIER_H

struct courier;
struct node;
struct repair;

/* The groups are open. The repair needs node->courier. */
struct courier *node_courier_new(struct node *node);
struct repair *node_repair_new(struct node *node);

/* Bodies may be missing that can be had. Any thread. */
void node_run_repair(struct node *node);

#endif

/*
 * Nodes that were given up as lost and have returned (lost_nodes.h), in
 * `murderctl status`.
 */
#ifndef SERVER_ADMIN_RETURNED_NODES_H
#define SERVER_ADMIN_RETURNED_NODES_H

#include "base/buf.h"

#define RETURNED_TROUBLE "node_returned"
#define RETURNED_REMEDY                                                       \
	"keep its data directory; if it is still serving, `recover` has run " \
	"on both sides: stop one side; run `murderctl salvage DATA DIR` "     \
	"there, "                                                             \
	"`murderctl import-salvaged DIR` on a member, and then `murderctl "   \
	"forget-returned NAME`; see \"A lost node returns\" in the "          \
	"operations guide"

struct node;

/* Appends the problem, if there are such nodes. */
void returned_nodes_describe(const struct node *node, struct buf *out);

#endif

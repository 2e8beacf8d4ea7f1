/*
 * The trouble of returned nodes, and `murderctl forget-returned`
 * (returned_nodes.h).
 */
#include "server/admin/health/returned_nodes.h"

#include "cluster/directory/directory_command.h"
#include "cluster/directory/undo/lost_nodes.h"
#include "node/core/node_read.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_preview.h"

static bool next_returned(struct directory_walk *walk,
			  struct directory_member *member_r)
{
	while (directory_member_next(walk, member_r))
		if (member_r->state == DIRECTORY_MEMBER_REMOVED &&
		    lost_node_get(walk->txn, member_r->node) ==
			    LOST_NODE_RETURNED)
			return true;
	return false;
}

void returned_nodes_describe(const struct node *node, struct buf *out)
{
	struct directory_member member;
	struct directory_walk walk;
	struct store_txn *txn;
	unsigned count = 0;

	if (!node_read_begin(node, 0, &txn))
		return;
	directory_member_walk(&walk, txn);
	while (next_returned(&walk, &member))
		buf_printf(out, "%s%.*s", count++ ? ", " : "",
			   SLICE_FMT(member.name));
	directory_walk_end(&walk);
	store_end(&txn);
	if (count > 0)
		buf_printf(out,
			   " %s back after being given up as lost, and may "
			   "have the only copy of acknowledged mail",
			   count == 1 ? "is" : "are");
}

void admin_forget_returned(struct admin_call *call)
{
	struct slice name = admin_name(call);
	struct directory_member member;
	struct directory_walk walk;
	uint32_t node = 0;

	directory_member_walk(&walk, call->txn);
	while (node == 0 && next_returned(&walk, &member))
		if (slice_eq_nocase(member.name, name))
			node = member.node;
	directory_walk_end(&walk);
	admin_would(call, ADMIN_FINAL,
		    "stop reporting that %.*s may have the only copy of mail",
		    SLICE_FMT(name));
	if (node == 0)
		admin_fail(
			call, ERR_NOTFOUND,
			"no returned node is called \"%.*s\"; see `murderctl "
			"status`",
			SLICE_FMT(name));
	else
		admin_propose(call, 0, DIRECTORY_SETTING_PUT,
			      lost_node_encode(node, LOST_NODE_NONE,
					       admin_body(call)),
			      "forget the node", admin_done);
}

/*
 * WAIT -> DIRECTORY (read index) -> FOLLOW the selected mailbox -> read index
 * of its new group -> the request's next step
 *
 * The last read index matters: a replica that has not applied the beginning of
 * the move would show the mailbox empty, or as it was when it last lived there.
 */
#include "server/imap/imap_reroute.h"

#include "base/fault.h"
#include "cluster/mailgroup/mailgroup_move.h"
#include "node/core/node.h"
#include "node/flow/flow.h"
#include "server/imap/channel_near.h"
#include "server/query/channel_route.h"

void imap_link_saw_mailbox(struct imap_link *link,
			   const struct directory_mailbox *mailbox)
{
	if (link->watcher.mailbox && link->watcher.mailbox->id == mailbox->id &&
	    link->mailbox_group != mailbox->group)
		link->moved = true;
}

enum err imap_op_read_begin(struct imap_op *op, struct store_env *env,
			    uint64_t mailbox, struct store_txn **txn_r)
{
	enum err err = env ? store_read_begin(env, txn_r) : ERR_UNAVAILABLE;

	if (err || !mailgroup_is_absent(*txn_r, mailbox))
		return err;
	store_end(txn_r);
	op->moved = true;
	return ERR_UNAVAILABLE;
}

bool imap_op_read_mailbox(struct imap_op *op, struct replica *replica,
			  uint64_t mailbox, struct store_txn **txn_r)
{
	if (!imap_op_read_begin(op, imap_op_env(op, replica), mailbox, txn_r))
		return true;
	imap_op_end(op, ERR_UNAVAILABLE);
	return false;
}

/* The serving end of a channel takes the read index. */
static void read_elsewhere(struct imap_op *op)
{
	op->link->far = true;
	op->link->floor = IMAP_LINK_NEWEST;
	op->link->moved = false;
	op->rerouted(op);
}

static void group_is_current(struct imap_op *op)
{
	struct imap_link *link = op->link;
	uint32_t other;

	if (!op->stale) {
		link->moved = false;
		op->rerouted(op);
	} else if (channel_route(link->loop->node, link->mailbox_group, &other,
				 1) > 0) {
		read_elsewhere(op);
	} else {
		imap_op_end(op, ERR_UNAVAILABLE);
	}
}

static void follow(struct imap_op *op, uint32_t group)
{
	struct imap_link *link = op->link;

	PROBE("user move: a session follows its mailbox");
	channels_leave(link);
	link->mailbox_group = group;
	imap_link_is_behind(link);
	if (channel_is_far(link, group))
		read_elsewhere(op);
	else
		imap_op_refresh(op, node_replica(link->loop->node, group),
				group_is_current);
}

static void directory_is_current(struct imap_op *op)
{
	struct imap_link *link = op->link;
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	bool found;

	if (!imap_op_read(op, node_directory(link->loop->node), &txn))
		return;
	found = link->watcher.mailbox &&
		directory_mailbox_find_id(txn, link->watcher.mailbox->id,
					  &mailbox);
	if (!imap_op_read_end(op, &txn))
		return;
	if (found)
		imap_link_saw_mailbox(link, &mailbox);
	else if (link->watcher.mailbox)
		link->mailbox_gone = true;
	if (found && link->moved)
		follow(op, mailbox.group);
	else if (op->stale)
		imap_op_end(op, ERR_UNAVAILABLE);
	else
		op->rerouted(op);
}

static void refresh_directory(struct imap_op *op)
{
	imap_op_refresh(op, node_directory(op->link->loop->node),
			directory_is_current);
}

void imap_op_reroute(struct imap_op *op, imap_op_step *next)
{
	struct imap_link *link = op->link;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(link->loop->io));

	op->moved = false;
	op->rerouted = next;
	if (link->reroute_until_ms == 0) {
		link->reroute_until_ms = now_ms + NODE_MOVED_WAIT_MS;
		refresh_directory(op);
	} else if (now_ms >= link->reroute_until_ms || link->loop->stop ||
		   imap_link_is_deserted(link)) {
		imap_op_end(op, ERR_UNAVAILABLE);
	} else {
		imap_op_wait(op, NODE_MOVED_AGAIN_MS, refresh_directory);
	}
}

void op_reroute_begin(struct imap_link *link, struct imap_ask *ask)
{
	imap_op_reroute(imap_op_new(link, ask, sizeof(struct imap_op)),
			imap_op_again);
}

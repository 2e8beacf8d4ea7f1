/*
 * WAIT -> DIRECTORY (read index) -> FOLLOW the selected mailbox -> read index
 * of its new group -> the request's next step
 *
 * The last read index matters: a replica that has not applied the beginning of
 * the move would show the mailbox empty, or as it was when it last lived there.
 */
#include "server/mailbox/imap_reroute.h"

#include "base/fault.h"
#include "cluster/mailgroup/mailgroup_move.h"
#include "node/core/node.h"
#include "node/flow/flow.h"
#include "server/mailbox/channel_near.h"
#include "server/query/channel_route.h"

void mail_access_saw_mailbox(struct mail_access *access,
			     const struct directory_mailbox *mailbox)
{
	LIST_FOREACH (&access->handles, it) {
		struct mail_handle *handle =
			LIST_ENTRY(it, struct mail_handle, in_access);

		if (handle->watcher.mailbox &&
		    handle->watcher.mailbox->id == mailbox->id &&
		    handle->group != mailbox->group)
			handle->moved = true;
	}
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
	op->handle->far = true;
	op->handle->floor = MAIL_FLOOR_NEWEST;
	op->handle->moved = false;
	op->rerouted(op);
}

static void group_is_current(struct imap_op *op)
{
	struct mail_handle *handle = op->handle;
	uint32_t other;

	if (!op->stale) {
		handle->moved = false;
		op->rerouted(op);
	} else if (channel_route(handle->access->loop->node, handle->group,
				 &other, 1) > 0) {
		read_elsewhere(op);
	} else {
		imap_op_end(op, ERR_UNAVAILABLE);
	}
}

static void follow(struct imap_op *op, uint32_t group)
{
	struct mail_handle *handle = op->handle;

	PROBE("user move: a session follows its mailbox");
	channels_leave(handle);
	handle->group = group;
	mail_handle_is_behind(handle);
	if (channel_is_far(handle->access, group))
		read_elsewhere(op);
	else
		imap_op_refresh(op,
				node_replica(handle->access->loop->node, group),
				group_is_current);
}

static void directory_is_current(struct imap_op *op)
{
	struct mail_handle *handle = op->handle;
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	bool found;

	if (!imap_op_read(op, node_directory(handle->access->loop->node), &txn))
		return;
	found = handle->watcher.mailbox &&
		directory_mailbox_find_id(txn, handle->watcher.mailbox->id,
					  &mailbox);
	if (!imap_op_read_end(op, &txn))
		return;
	if (found)
		mail_access_saw_mailbox(handle->access, &mailbox);
	else if (handle->watcher.mailbox)
		handle->gone = true;
	if (found && handle->moved)
		follow(op, mailbox.group);
	else if (op->stale)
		imap_op_end(op, ERR_UNAVAILABLE);
	else
		op->rerouted(op);
}

static void refresh_directory(struct imap_op *op)
{
	imap_op_refresh(op, node_directory(op->access->loop->node),
			directory_is_current);
}

void imap_op_reroute(struct imap_op *op, imap_op_step *next)
{
	struct mail_handle *handle = op->handle;
	uint64_t now_ms =
		clock_mono_ms(io_loop_clock(handle->access->loop->io));

	op->moved = false;
	op->rerouted = next;
	if (handle->reroute_until_ms == 0) {
		handle->reroute_until_ms = now_ms + NODE_MOVED_WAIT_MS;
		refresh_directory(op);
	} else if (now_ms >= handle->reroute_until_ms ||
		   handle->access->loop->stop ||
		   mail_access_is_deserted(handle->access)) {
		imap_op_end(op, ERR_UNAVAILABLE);
	} else {
		imap_op_wait(op, NODE_MOVED_AGAIN_MS, refresh_directory);
	}
}

void op_reroute_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	imap_op_reroute(imap_op_new(handle, ask, sizeof(struct imap_op)),
			imap_op_again);
}

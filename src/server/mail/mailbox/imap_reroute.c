/*
 * Following a mailbox to another group (imap_reroute.h).
 *
 * The last read index matters: a replica that has not applied the beginning of
 * the move would show the mailbox empty, or as it was when it last lived there.
 */
#include "server/mail/mailbox/imap_reroute.h"

#include "base/fault.h"
#include "cluster/directory/migration/way_back.h"
#include "node/core/node.h"
#include "node/flow/flow_directory.h"
#include "server/mail/mailbox/channel/channel_near.h"
#include "server/mail/mailbox/mail_find.h"
#include "server/mail/query/channel_route.h"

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

static enum err find_group(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	const struct watched_mailbox *open = op->handle->watcher.mailbox;
	struct directory_mailbox mailbox;

	if (!open ||
	    (!directory_mailbox_find_id(txn, open->id, &mailbox) &&
	     !mail_find_id(txn, open->id,
			   mail_user_is_operator(&op->access->user), &mailbox)))
		return ERR_NOTFOUND;
	mail_access_saw_mailbox(op->access, &mailbox);
	op->group = mailbox.group;
	/* No wait would thaw it. */
	return !op->handle->moved && way_back_has_left(txn, mailbox.name)
		       ? ERR_UNAVAILABLE
		       : ERR_NONE;
}

/* The serving end of a channel takes the read index. */
static struct flow_next read_elsewhere(struct flow *flow,
				       struct mail_handle *handle)
{
	handle->far = true;
	handle->floor = MAIL_FLOOR_NEWEST;
	handle->moved = false;
	return flow_end(flow, ERR_NONE);
}

enum {
	WAIT,
	REFRESH,
	FOLLOW,
	CHOOSE,
};

static struct flow_next await_move(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	struct mail_handle *handle = op->handle;

	op->moved = false;
	if (!handle->rerouted) {
		handle->rerouted = true;
		return flow_go(flow, REFRESH);
	}
	if (op->access->loop->stop || mail_access_is_deserted(op->access))
		return flow_end(flow, ERR_UNAVAILABLE);
	return flow_await_move(flow, REFRESH);
}

static struct flow_next follow(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	struct mail_handle *handle = op->handle;
	enum err err = imap_op_read_names(flow, find_group);

	if (err && err != ERR_NOTFOUND)
		return flow_end(flow, err);
	if (err && handle->watcher.mailbox)
		handle->gone = true;
	if (err || !handle->moved)
		return flow_end(flow, flow->err);
	PROBE("user move: a session follows its mailbox");
	channels_leave(handle);
	handle->group = op->group;
	mail_handle_is_behind(handle);
	if (channel_is_far(op->access, op->group))
		return read_elsewhere(flow, handle);
	return flow_read_index(flow, op->group, CHOOSE);
}

static struct flow_next choose(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	struct mail_handle *handle = op->handle;
	uint32_t other;

	if (!flow->err)
		handle->moved = false;
	else if (channel_route(flow->node, op->group, &other, 1) > 0)
		return read_elsewhere(flow, handle);
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[WAIT] = { "wait for the move", await_move, THEN(REFRESH) },
	[REFRESH] = { "refresh the directory", flow_refresh, THEN(FOLLOW) },
	[FOLLOW] = { "refresh the new group", follow, THEN(CHOOSE),
		     TAKES_ERRORS },
	[CHOOSE] = { "choose a replica", choose, THEN_END, TAKES_ERRORS },
};

const struct flow_table imap_reroute =
	FLOW_TABLE("a request for a moved mailbox", steps);

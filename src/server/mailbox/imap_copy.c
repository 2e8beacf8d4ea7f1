/*
 * Which copy of a mail group answers an ask (imap_copy.h).
 *
 * read index -> here
 *   '- failed: ELSEWHERE -> there
 *                '- nobody could: here, as it is
 */
#include "server/mailbox/imap_copy.h"

#include "server/mailbox/channel_near.h"
#include "node/core/node.h"

static struct replica *replica_of(const struct mail_handle *handle,
				  uint32_t group)
{
	return node_replica(handle->access->loop->node, group);
}

/* ---- the selected mailbox ---- */

/* What the session has seen here it is to see there. */
static void leave_home(struct mail_handle *handle)
{
	struct replica *replica = replica_of(handle, handle->group);

	handle->far = true;
	handle->floor = replica ? replica_applied(replica) : MAIL_FLOOR_NEWEST;
}

bool mail_handle_is_away(struct mail_handle *handle)
{
	if (!handle->far && channel_is_far(handle->access, handle->group))
		leave_home(handle);
	return handle->far;
}

static bool is_here(const struct mail_handle *handle, uint64_t index)
{
	struct replica *replica = replica_of(handle, handle->group);

	return replica && replica_applied(replica) >= index;
}

static void note_write(struct mail_handle *handle, uint32_t group,
		       uint64_t index)
{
	if (group != handle->group || !handle->watcher.mailbox)
		return;
	if (!handle->far && !is_here(handle, index))
		leave_home(handle);
	if (!handle->far)
		return; /* the applier has told of it */
	mail_handle_saw(handle, group, index);
	/* The far end may say later that the mailbox has changed. */
	mail_handle_is_behind(handle);
}

void mail_access_wrote(struct mail_access *access, uint32_t group,
		       uint64_t index)
{
	LIST_FOREACH (&access->handles, it)
		note_write(LIST_ENTRY(it, struct mail_handle, in_access), group,
			   index);
}

bool mail_handle_comes_home(struct mail_handle *handle)
{
	uint32_t group = handle->group;

	if (channel_is_far(handle->access, group) ||
	    !is_here(handle, handle->floor))
		return false;
	channels_leave(handle);
	mail_handle_is_behind(
		handle); /* while away it heard nothing from here */
	return true;
}

/* ---- choosing ---- */

/* One command sends these for many mailboxes: it waits for an outage once. */
static bool is_one_of_many(const struct imap_op *op)
{
	return op->ask->kind == IMAP_ASK_SEARCH_IN ||
	       op->ask->kind == IMAP_ASK_STATUSES;
}

/* Found by this command, here or at the node that has sent the request. */
static bool outage_is_known(const struct mail_access *access, uint32_t group)
{
	return access->outage.group == group || access->takes_old;
}

static void answered_elsewhere(struct imap_op *op)
{
	struct mail_handle *handle = op->handle;
	bool can_here = false;

	if (op->ask->err == ERR_UNAVAILABLE)
		can_here = op->copy.selected ? mail_handle_comes_home(handle)
					     : !channel_is_far(handle->access,
							       op->copy.group);
	if (!can_here) {
		op->copy.there(op);
		return;
	}
	if (op->stale && is_one_of_many(op))
		handle->access->outage.group = op->copy.group;
	op->ask->err = ERR_NONE;
	op->copy.here(op);
}

static void ask_elsewhere(struct imap_op *op)
{
	if (op->copy.selected)
		leave_home(op->handle);
	imap_op_far(op, op->copy.group, op->copy.mailbox, answered_elsewhere);
}

static void refreshed(struct imap_op *op)
{
	const struct mail_handle *handle = op->handle;
	/* Requests about the selected mailbox have been elsewhere by now. */
	bool detours = handle->detoured && !op->copy.selected;

	if (!detours && (!op->stale || handle->access->takes_old))
		op->copy.here(op);
	else if (handle->access->serves_channel)
		imap_op_end(op, ERR_UNAVAILABLE);
	else
		ask_elsewhere(op);
}

void imap_op_choose_copy(struct imap_op *op, uint32_t group, uint64_t mailbox,
			 imap_op_step *here, imap_op_step *there)
{
	op->copy.group = group;
	op->copy.mailbox = mailbox;
	op->copy.here = here;
	op->copy.there = there;
	if (channel_is_far(op->access, group)) {
		imap_op_far(op, group, mailbox, there);
	} else if (is_one_of_many(op) && outage_is_known(op->access, group)) {
		op->stale = true;
		here(op);
	} else {
		imap_op_refresh(op, replica_of(op->handle, group), refreshed);
	}
}

void imap_op_choose_refreshed(struct imap_op *op, uint32_t group,
			      uint64_t mailbox, imap_op_step *here,
			      imap_op_step *there)
{
	op->copy.group = group;
	op->copy.mailbox = mailbox;
	op->copy.here = here;
	op->copy.there = there;
	refreshed(op);
}

static void selected_there(struct imap_op *op)
{
	imap_op_end(op, op->ask->err);
}

void imap_op_choose_selected(struct imap_op *op, uint64_t mailbox,
			     imap_op_step *here)
{
	op->copy.selected = !op->access->serves_channel;
	imap_op_choose_copy(op, op->handle->group, mailbox, here,
			    selected_there);
}

/* ---- when this node's storage fails a read ---- */

static bool may_detour(const struct mail_handle *handle)
{
	return !handle->access->serves_channel && !handle->detoured &&
	       !handle->access->loop->stop &&
	       !mail_access_is_deserted(handle->access);
}

bool imap_op_detour(struct imap_op *op)
{
	struct mail_handle *handle = op->handle;

	if (!op->unreadable || op->moved)
		return false;
	if (handle->access->serves_channel)
		op->ask->err = ERR_UNAVAILABLE;
	if (!may_detour(handle))
		return false;
	handle->detoured = true;
	if (imap_ask_subject(op->ask->kind) != IMAP_SUBJECT_NAME) {
		leave_home(handle);
		mail_handle_is_behind(
			handle); /* its SYNC sets the watch there */
	}
	return true;
}

void imap_op_end_unread(struct imap_op *op, enum err err)
{
	op->unreadable = !courier_can_fetch(err);
	imap_op_end(op, courier_can_fetch(err) ? err : ERR_UNAVAILABLE);
}

bool imap_op_leaves(struct imap_op *op, uint32_t group)
{
	if (!channel_is_far(op->access, group))
		return false;
	op->lost = true;
	imap_op_end(op, ERR_UNAVAILABLE);
	return true;
}

void imap_op_fetch_body(struct imap_op *op, uint32_t group,
			struct courier_fetch *fetch, courier_fetch_done *done)
{
	fetch->home = op->access->loop->executor;
	fetch->owner = op;
	fetch->group = group;
	fetch->deadline_ms =
		may_detour(op->handle) ? COURIER_FETCH_BRIEF_MS : 0;
	courier_fetch(op->access->loop->node->courier, fetch, done);
}

/*
 * Which copy of a mail group answers an ask (imap_copy.h).
 */
#include "server/mail/mailbox/imap_copy.h"

#include "server/mail/mailbox/channel/channel_near.h"
#include "node/core/node.h"
#include "node/core/restart/shown.h"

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

static bool is_about_selected(const struct imap_op *op)
{
	return imap_ask_subject(op->ask->kind) != IMAP_SUBJECT_NAME;
}

static struct flow_next read_here(struct flow *flow, struct imap_op *op)
{
	if (op->stale && !shown_allows_local(flow->node, op->group))
		return flow_end(flow, ERR_UNAVAILABLE);
	op->elsewhere = false;
	op->replica = node_replica(flow->node, op->group);
	return flow_end(flow, ERR_NONE);
}

enum {
	REFRESH,
	TRY_OTHERS,
	FALL_BACK,
};

static struct flow_next refresh(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	if (op->has_index)
		return flow_check(flow, op->index_err, TRY_OTHERS);
	if (channel_is_far(op->access, op->group))
		return imap_op_far(flow, op->ask, FLOW_DONE);
	if (is_one_of_many(op) && outage_is_known(op->access, op->group) &&
	    shown_allows_local(flow->node, op->group)) {
		op->stale = true;
		return read_here(flow, op);
	}
	if (!op->handle->detoured &&
	    index_reuse_covers(&op->handle->indexes, flow->node, op->group)) {
		op->stale = false;
		return read_here(flow, op);
	}
	index_reuse_begin_mail(&op->handle->indexes, flow->node);
	return flow_read_index(flow, op->group, TRY_OTHERS);
}

/* After a detour, requests about the open mailbox have tried them already. */
static struct flow_next try_others(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	bool detours = op->handle->detoured && !is_about_selected(op);

	op->stale = flow->err != ERR_NONE;
	if (!op->stale)
		index_reuse_record(&op->handle->indexes, flow->node, op->group);
	if (!detours && (!op->stale || op->access->takes_old))
		return read_here(flow, op);
	if (op->access->serves_channel)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (is_about_selected(op))
		leave_home(op->handle);
	return imap_op_far(flow, op->ask, FALL_BACK);
}

static struct flow_next fall_back(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	if (flow->err != ERR_UNAVAILABLE)
		return flow_end(flow, flow->err);
	if (is_about_selected(op) ? !mail_handle_comes_home(op->handle)
				  : channel_is_far(op->access, op->group))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (op->stale && is_one_of_many(op))
		op->access->outage.group = op->group;
	return read_here(flow, op);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "reach a current replica", refresh, THEN(TRY_OTHERS) },
	[TRY_OTHERS] = { "try the other replicas", try_others, THEN(FALL_BACK),
			 TAKES_ERRORS },
	[FALL_BACK] = { "fall back to the local replica", fall_back, THEN_END,
			TAKES_ERRORS },
};

const struct flow_table imap_choose_copy = FLOW_TABLE("a mailbox read", steps);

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
	if (is_about_selected(op)) {
		leave_home(handle);
		mail_handle_is_behind(
			handle); /* its SYNC sets the watch there */
	}
	return true;
}

enum err imap_op_unread(struct imap_op *op, enum err err)
{
	op->unreadable = !courier_can_fetch(err);
	return op->unreadable ? ERR_UNAVAILABLE : err;
}

bool imap_op_leaves(struct imap_op *op)
{
	op->lost = channel_is_far(op->access, op->group);
	return op->lost;
}

void imap_op_fetch_body(struct flow *flow, struct courier_fetch *fetch,
			courier_fetch_done *done)
{
	const struct imap_op *op = flow->owner;

	fetch->home = flow->home;
	fetch->owner = flow;
	fetch->group = op->group;
	fetch->to_read = true;
	fetch->deadline_ms =
		may_detour(op->handle) ? COURIER_FETCH_BRIEF_MS : 0;
	courier_fetch(flow->node->courier, fetch, done);
}

static void body_fetched(struct courier_fetch *fetch)
{
	struct flow *flow = fetch->owner;
	bool failed = fetch->err && !courier_can_fetch(fetch->err);

	if (fetch->store_failed)
		flow_resume(flow, fetch->err);
	else
		flow_resume(flow,
			    failed ? imap_op_unread(flow->owner, fetch->err)
				   : ERR_NONE);
}

struct flow_next imap_op_await_body(struct flow *flow,
				    struct courier_fetch *fetch, unsigned next)
{
	imap_op_fetch_body(flow, fetch, body_fetched);
	return flow_wait(next);
}

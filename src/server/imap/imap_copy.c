/*
 * Which copy of a mail group answers an ask (imap_copy.h).
 *
 * read index -> here
 *   '- failed: ELSEWHERE -> there
 *                '- nobody could: here, as it is
 */
#include "server/imap/imap_copy.h"

#include "server/imap/channel_near.h"
#include "node/core/node.h"

static struct replica *replica_of(const struct imap_link *link, uint32_t group)
{
	return node_replica(link->loop->node, group);
}

/* ---- the selected mailbox ---- */

/* What the session has seen here it is to see there. */
static void leave_home(struct imap_link *link)
{
	struct replica *replica = replica_of(link, link->mailbox_group);

	link->far = true;
	link->floor = replica ? replica_applied(replica) : IMAP_LINK_NEWEST;
}

bool imap_link_is_away(struct imap_link *link)
{
	if (!link->far && channel_is_far(link, link->mailbox_group))
		leave_home(link);
	return link->far;
}

static bool is_here(const struct imap_link *link, uint64_t index)
{
	struct replica *replica = replica_of(link, link->mailbox_group);

	return replica && replica_applied(replica) >= index;
}

void imap_link_wrote(struct imap_link *link, uint32_t group, uint64_t index)
{
	if (group != link->mailbox_group || !link->watcher.mailbox)
		return;
	if (!link->far && !is_here(link, index))
		leave_home(link);
	if (!link->far)
		return; /* the applier has told of it */
	imap_link_saw(link, group, index);
	/* The far end may say later that the mailbox has changed. */
	imap_link_is_behind(link);
}

bool imap_link_comes_home(struct imap_link *link)
{
	uint32_t group = link->mailbox_group;

	if (channel_is_far(link, group) || !is_here(link, link->floor))
		return false;
	channels_leave(link);
	imap_link_is_behind(link); /* while away it heard nothing from here */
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
static bool outage_is_known(const struct imap_link *link, uint32_t group)
{
	return link->outage.group == group || link->takes_old;
}

static void answered_elsewhere(struct imap_op *op)
{
	struct imap_link *link = op->link;
	bool can_here = false;

	if (op->ask->err == ERR_UNAVAILABLE)
		can_here = op->copy.selected
				   ? imap_link_comes_home(link)
				   : !channel_is_far(link, op->copy.group);
	if (!can_here) {
		op->copy.there(op);
		return;
	}
	if (op->stale && is_one_of_many(op))
		link->outage.group = op->copy.group;
	op->ask->err = ERR_NONE;
	op->copy.here(op);
}

static void ask_elsewhere(struct imap_op *op)
{
	if (op->copy.selected)
		leave_home(op->link);
	imap_op_far(op, op->copy.group, op->copy.mailbox, answered_elsewhere);
}

static void refreshed(struct imap_op *op)
{
	const struct imap_link *link = op->link;
	/* Requests about the selected mailbox have been elsewhere by now. */
	bool detours = link->detoured && !op->copy.selected;

	if (!detours && (!op->stale || link->takes_old))
		op->copy.here(op);
	else if (link->answered)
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
	if (channel_is_far(op->link, group)) {
		imap_op_far(op, group, mailbox, there);
	} else if (is_one_of_many(op) && outage_is_known(op->link, group)) {
		op->stale = true;
		here(op);
	} else {
		imap_op_refresh(op, replica_of(op->link, group), refreshed);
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
	op->copy.selected = !op->link->answered;
	imap_op_choose_copy(op, op->link->mailbox_group, mailbox, here,
			    selected_there);
}

/* ---- when this node's storage fails a read ---- */

static bool may_detour(const struct imap_link *link)
{
	return !link->answered && !link->detoured && !link->loop->stop &&
	       !imap_link_is_deserted(link);
}

bool imap_op_detour(struct imap_op *op)
{
	struct imap_link *link = op->link;

	if (!op->unreadable || op->moved)
		return false;
	if (link->answered)
		op->ask->err = ERR_UNAVAILABLE;
	if (!may_detour(link))
		return false;
	link->detoured = true;
	if (imap_ask_subject(op->ask->kind) != IMAP_SUBJECT_NAME) {
		leave_home(link);
		imap_link_is_behind(link); /* its SYNC sets the watch there */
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
	if (!channel_is_far(op->link, group))
		return false;
	op->lost = true;
	imap_op_end(op, ERR_UNAVAILABLE);
	return true;
}

void imap_op_fetch_body(struct imap_op *op, uint32_t group,
			struct courier_fetch *fetch, courier_fetch_done *done)
{
	fetch->home = op->link->loop->executor;
	fetch->owner = op;
	fetch->group = group;
	fetch->deadline_ms = may_detour(op->link) ? COURIER_FETCH_BRIEF_MS : 0;
	courier_fetch(op->link->loop->node->courier, fetch, done);
}

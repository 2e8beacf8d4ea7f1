/*
 * SELECT and EXAMINE (architecture.md 7).
 *
 * Without a replica, OPEN is first sent EARLY: the name is looked up without a
 * read index, and the serving node takes both. If the local directory turns out
 * to have been behind, or anything fails, the answer is dropped and the command
 * starts at FIND.
 *
 * The mailbox is watched before its snapshot is taken, and before the rights
 * are looked at once more, so that no change falls between.
 *
 * Without a majority an old copy is opened read-only (`degraded`): of the
 * directory, of the group, or of both.
 */
#include "cluster/mailgroup/mailgroup_hold.h"
#include "server/mail/mailbox/channel/channel_near.h"
#include "server/mail/mailbox/imap_copy.h"
#include "server/mail/mailbox/imap_lookup.h"
#include "server/mail/mailbox/mailbox_view.h"
#include "node/core/node.h"
#include "proxy/channel.h"

static struct imap_ask_open *open_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_open, ask);
}

struct open_op {
	struct imap_lookup lookup;
	bool old_name; /* by now it may be another mailbox's */
};

static void watch(struct imap_op *op)
{
	const struct imap_lookup *lookup =
		container_of(op, struct imap_lookup, op);

	if (!op->ask->by_id)
		open_name_set(op->handle, lookup->found.name);
	open_ask(op)->mailbox_id = op->mailbox;
	op->handle->group = op->group;
	op->handle->read_only = open_ask(op)->read_only;
	op->handle->watcher.user = op->access->user.id;
	server_loop_watch(op->access->loop, &op->handle->watcher, op->mailbox);
}

static void abandon(struct imap_op *op)
{
	imap_view_unref(&open_ask(op)->view);
	mail_handle_unwatch(op->handle);
}

/* The list may have changed since FIND, when nobody watched it. */
static enum err rights_now(struct mail_handle *handle, uint32_t *rights_r)
{
	if (!mail_handle_review(handle))
		return ERR_UNAVAILABLE;
	if (handle->gone)
		return ERR_NOTFOUND;
	*rights_r = imap_rights_shown(&handle->permit);
	return permit_allows(&handle->permit, ACTION_READ) ? ERR_NONE
							   : ERR_DENIED;
}

static enum err touch_rows(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	struct mailgroup_status status;

	mailgroup_status_get(txn, op->mailbox, op->access->user.id, &status);
	mailbox_view_preload(txn, op->mailbox);
	(void)mailgroup_first_unseen(txn, op->mailbox, op->access->user.id);
	return ERR_NONE;
}

static enum err take_snapshot(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	struct imap_ask_open *ask = open_ask(op);
	uint64_t user = op->access->user.id;
	struct mailgroup_status status;

	mailgroup_status_get(txn, op->mailbox, user, &status);
	ask->view =
		mailbox_view_get(op->access->loop, txn, op->mailbox, &status);
	ask->first_unseen = mailgroup_first_unseen(txn, op->mailbox, user);
	ask->degraded = op->stale;
	ask->recent = status.recent;
	mailbox_keywords_copy(txn, op->mailbox, ask->ask.arena, &ask->keywords,
			      &ask->keyword_count);
	return status.sealed && !mailgroup_holds_sealed(txn, op->mailbox)
		       ? ERR_NOTFOUND
		       : ERR_NONE;
}

enum {
	EARLY,
	CONFIRM,
	FIND,
	SERVE,
	CHOOSE,
	PRELOAD,
	READ,
};

static struct flow_next send_early(struct flow *flow)
{
	struct open_op *open = flow->owner;
	struct imap_op *op = &open->lookup.op;

	if (op->access->serves_channel)
		return flow_go(flow, SERVE);
	open->lookup.name = open_ask(op)->name;
	if (!imap_lookup_remote(flow))
		return flow_go(flow, FIND);
	watch(op);
	open_ask(op)->wants_directory_index = true;
	return imap_op_far(flow, op->ask, CONFIRM);
}

static struct flow_next confirm(struct flow *flow)
{
	struct open_op *open = flow->owner;
	struct imap_op *op = &open->lookup.op;
	struct imap_ask_open *ask = open_ask(op);

	ask->wants_directory_index = false;
	if (!flow->err &&
	    imap_lookup_is_current(&open->lookup, ask->directory_index))
		return flow_go(flow, READ);
	abandon(op);
	ask->degraded = false;
	op->moved = false;
	return flow_go(flow, FIND);
}

static struct flow_next find(struct flow *flow)
{
	return flow_call(flow, &imap_look_up, CHOOSE);
}

/* At the serving end of a channel, the mailbox is found and watched. */
static struct flow_next serve(struct flow *flow)
{
	struct open_op *open = flow->owner;
	struct imap_op *op = &open->lookup.op;

	open_ask(op)->mailbox_id = op->mailbox;
	if (!open_ask(op)->wants_directory_index)
		return flow_go(flow, CHOOSE);
	return imap_lookup_serve(flow, &open_ask(op)->directory_index, CHOOSE);
}

static struct flow_next choose(struct flow *flow)
{
	struct open_op *open = flow->owner;
	struct imap_op *op = &open->lookup.op;

	open->old_name = op->stale;
	if (!op->access->serves_channel)
		watch(op);
	return flow_call(flow, &imap_choose_copy, PRELOAD);
}

static struct flow_next preload(struct flow *flow)
{
	const struct imap_op *op = flow->owner;

	if (flow->err || op->elsewhere)
		return flow_check(flow, flow->err, READ);
	return imap_op_preload(flow, touch_rows, READ);
}

static struct flow_next read_mailbox(struct flow *flow)
{
	struct open_op *open = flow->owner;
	struct imap_op *op = &open->lookup.op;
	struct imap_ask_open *ask = open_ask(op);
	enum err err = flow->err;

	if (!err)
		err = rights_now(op->handle, &ask->rights);
	/* INBOX exists at all times, also while it is renamed. */
	op->again |= op->handle->name.is_lost;
	if (!err && !op->elsewhere)
		err = imap_op_read_timed(flow, take_snapshot);
	if (err) {
		abandon(op);
		return flow_end(flow, err);
	}
	if (op->elsewhere) {
		op->handle->far = true;
		mail_handle_saw(op->handle, op->group, op->applied);
	}
	ask->mailbox_id_text = imap_mailbox_id_text(
		ask->ask.arena, open->lookup.found.shown_id);
	ask->uidvalidity = open->lookup.found.uidvalidity;
	ask->degraded |= open->old_name;
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[EARLY] = { "open it early on another node", send_early,
		    THEN(CONFIRM, FIND, SERVE) },
	[CONFIRM] = { "confirm the early lookup", confirm, THEN(FIND, READ),
		      TAKES_ERRORS },
	[FIND] = { "find the mailbox", find, THEN(CHOOSE) },
	[SERVE] = { "take both read indexes", serve, THEN(CHOOSE) },
	[CHOOSE] = { "choose a replica", choose, THEN(PRELOAD) },
	[PRELOAD] = { "load a cold mailbox", preload, THEN(READ),
		      TAKES_ERRORS },
	[READ] = { "read the mailbox", read_mailbox, THEN_END, TAKES_ERRORS },
};

const struct imap_op_type op_open =
	IMAP_OP("OPEN", steps, struct open_op, NULL);

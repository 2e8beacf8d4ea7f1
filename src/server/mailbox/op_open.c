/*
 * SELECT and EXAMINE (architecture.md 7).
 *
 * FIND (imap_lookup.h) -> COPY (imap_copy.h) -> PICTURE -> done
 *                           '-> answered by another node -> done
 *
 * Without a replica, OPEN is first sent EARLY: the name is looked up without a
 * read index, and the serving node takes both. If the local directory turns out
 * to have been behind, or anything fails, the answer is dropped and the command
 * starts at FIND.
 *
 * The mailbox is watched before its picture is taken, and before the rights are
 * looked at once more, so that no change falls between.
 *
 * Without a majority an old copy is opened read-only (`degraded`): of the
 * directory, of the group, or of both.
 */
#include "server/mailbox/channel_near.h"
#include "server/mailbox/imap_copy.h"
#include "server/mailbox/imap_lookup.h"
#include "server/mailbox/mailbox_view.h"
#include "node/core/node.h"
#include "proxy/channel.h"
#include "server/mailbox/imap_reroute.h"

struct open_op {
	struct imap_op op;
	struct imap_lookup lookup;
	struct read_pair reads; /* of the serving end, for an early OPEN */
	bool old_name;          /* by now it may be another mailbox's */
};

static struct imap_ask_open *open_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_open, ask);
}

/* It is open, or nobody watches it any more. */
static void open_end(struct open_op *op, enum err err)
{
	struct imap_ask_open *ask = open_ask(&op->op);

	if (err) {
		if (ask->view)
			imap_view_unref(&ask->view);
		mail_handle_unwatch(op->op.handle);
	} else {
		op->op.handle->group = op->lookup.found.group;
		ask->mailbox_id_text = imap_mailbox_id_text(
			ask->ask.arena, op->lookup.found.id);
		ask->uidvalidity = op->lookup.found.uidvalidity;
		ask->degraded |= op->old_name;
	}
	imap_op_end(&op->op, err);
}

/* The list may have changed since FIND, when nobody watched it. */
static enum err rights_now(struct mail_handle *handle, uint32_t *rights_r)
{
	if (!mail_handle_rights(handle, rights_r))
		return ERR_UNAVAILABLE;
	if (handle->gone)
		return ERR_NOTFOUND;
	return *rights_r & IMAP_RIGHT_READ ? ERR_NONE : ERR_DENIED;
}

/* ---- this node's copy ---- */

static enum err take_picture(struct open_op *op, struct store_txn *txn)
{
	struct imap_ask_open *ask = open_ask(&op->op);
	struct mail_access *access = op->op.access;
	struct mailgroup_status status;

	mailgroup_status_get(txn, op->lookup.found.id, access->user.id,
			     &status);
	ask->view = mailbox_view_get(access->loop, txn, op->lookup.found.id,
				     &status);
	ask->first_unseen = mailgroup_first_unseen(txn, op->lookup.found.id,
						   access->user.id);
	mailbox_keywords_copy(access->loop->node, txn, op->lookup.found.id,
			      ask->ask.arena, &ask->keywords,
			      &ask->keyword_count);
	if (store_txn_error(txn))
		return ERR_UNAVAILABLE;
	return status.sealed ? ERR_NOTFOUND : ERR_NONE;
}

static void open_here(struct imap_op *base)
{
	struct open_op *op = (struct open_op *)base;
	struct imap_ask_open *ask = open_ask(base);
	struct replica *replica =
		node_replica(base->access->loop->node, op->lookup.found.group);
	struct store_env *env = imap_op_env(base, replica);
	enum err err = rights_now(base->handle, &ask->rights);
	struct store_txn *txn;

	if (!err)
		err = imap_op_read_begin(base, env, op->lookup.found.id, &txn)
			      ? ERR_UNAVAILABLE
			      : ERR_NONE;
	if (!err) {
		err = take_picture(op, txn);
		base->unreadable = err == ERR_UNAVAILABLE;
		store_end(&txn);
	}
	ask->degraded = base->stale;
	open_end(op, err);
}

/* ---- another node's ---- */

static void open_there(struct imap_op *base)
{
	struct open_op *op = (struct open_op *)base;
	struct imap_ask_open *ask = open_ask(base);
	struct mail_handle *handle = base->handle;
	enum err err = ask->ask.err;

	if (!err)
		err = rights_now(handle, &ask->rights);
	if (!err) {
		handle->group = op->lookup.found.group;
		handle->far = true;
		mail_handle_saw(handle, op->lookup.found.group, base->applied);
	}
	open_end(op, err);
}

/* ---- the mailbox ---- */

static void watch_found(struct open_op *op)
{
	const struct imap_found *found = &op->lookup.found;
	struct mail_handle *handle = op->op.handle;

	open_ask(&op->op)->mailbox_id = found->id;
	handle->group = found->group;
	server_loop_watch(handle->access->loop, &handle->watcher, found->id);
}

static void open_found(struct imap_op *base)
{
	struct open_op *op = (struct open_op *)base;

	op->old_name = base->stale;
	watch_found(op);
	imap_lookup_choose_copy(&op->lookup, open_here, open_there);
}

static void early_answered(struct imap_op *base)
{
	struct open_op *op = (struct open_op *)base;
	struct imap_ask_open *ask = open_ask(base);

	ask->wants_directory_index = false;
	if (!ask->ask.err &&
	    imap_lookup_is_current(&op->lookup, ask->directory_index)) {
		open_there(base);
		return;
	}
	if (ask->view)
		imap_view_unref(&ask->view);
	mail_handle_unwatch(base->handle);
	ask->ask.err = ERR_NONE;
	ask->degraded = false;
	base->moved = false;
	imap_lookup_begin(&op->lookup, base, ask->name, open_found);
}

void op_open_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	struct open_op *op = imap_op_new(handle, ask, sizeof(*op));
	struct imap_ask_open *open = open_ask(&op->op);

	if (node_feature_level(handle->access->loop->node) <
		    CHANNEL_LEVEL_BATCHES ||
	    !imap_lookup_remote(&op->lookup, &op->op, open->name)) {
		imap_lookup_begin(&op->lookup, &op->op, open->name, open_found);
		return;
	}
	watch_found(op);
	open->wants_directory_index = true;
	imap_op_far(&op->op, op->lookup.found.group, op->lookup.found.id,
		    early_answered);
}

/* ---- the serving end of a channel ---- */

static void both_are_read(struct read_pair *pair)
{
	struct open_op *op = pair->owner;

	open_ask(&op->op)->directory_index =
		pair->reads[0].err ? 0 : pair->reads[0].index;
	op->op.stale = pair->reads[1].err != ERR_NONE;
	imap_op_choose_refreshed(&op->op, op->lookup.found.group,
				 op->lookup.found.id, open_here, open_there);
}

void op_open_found_begin(struct mail_handle *handle, struct imap_ask *ask,
			 uint32_t group, uint64_t mailbox)
{
	struct open_op *op = imap_op_new(handle, ask, sizeof(*op));
	struct replica *directory = node_directory(handle->access->loop->node);
	struct replica *replica =
		node_replica(handle->access->loop->node, group);

	op->lookup.found.group = group;
	op->lookup.found.id = mailbox;
	open_ask(&op->op)->mailbox_id = mailbox;
	if (open_ask(&op->op)->wants_directory_index && directory && replica)
		read_pair_begin(&op->reads, directory, replica,
				handle->access->loop->executor, op,
				both_are_read);
	else
		imap_op_choose_copy(&op->op, group, mailbox, open_here,
				    open_there);
}

/*
 * STATUS of a mailbox that need not be selected.
 *
 * DIRECTORY (read index) -> FIND -> COPY (imap_copy.h) -> COUNT -> done
 *                                     '-> answered by another node -> done
 *
 * Without a majority old numbers are told, as if nothing had happened: clients
 * take a refusal for a mailbox that is no more.
 */
#include "server/imap/op_status.h"

#include "cluster/directory/quota.h"
#include "server/imap/imap_copy.h"
#include "node/core/node.h"
#include "server/imap/imap_reroute.h"

struct status_op {
	struct imap_op op;
	struct imap_found found;
};

static void status_answered(struct imap_op *base)
{
	struct status_op *op = (struct status_op *)base;
	struct imap_ask_status *ask =
		container_of(base->ask, struct imap_ask_status, ask);

	ask->uidvalidity = op->found.uidvalidity;
	ask->mailbox_id = imap_mailbox_id_text(ask->ask.arena, op->found.id);
	imap_op_end(base, ask->ask.err);
}

void op_status_fill(struct imap_ask_status *ask,
		    const struct mailgroup_status *status)
{
	ask->messages = status->exists;
	ask->unseen = status->unseen;
	ask->deleted = status->deleted;
	ask->size = status->size;
	ask->deleted_size = status->deleted_size;
	ask->highestmodseq = status->highestmodseq;
	ask->uidnext = status->uidnext;
	ask->ask.err = status->sealed ? ERR_NOTFOUND : ERR_NONE;
}

static void status_count(struct imap_op *base)
{
	struct status_op *op = (struct status_op *)base;
	struct imap_ask_status *ask =
		container_of(base->ask, struct imap_ask_status, ask);
	struct replica *replica =
		node_replica(base->link->loop->node, op->found.group);
	struct mailgroup_status status;
	struct store_txn *txn;

	if (!imap_op_read_mailbox(base, replica, op->found.id, &txn))
		return;
	mailgroup_status_get(txn, op->found.id, base->link->user.id, &status);
	if (!imap_op_read_end(base, &txn))
		return;
	op_status_fill(ask, &status);
	status_answered(base);
}

static void status_find(struct imap_op *base)
{
	struct status_op *op = (struct status_op *)base;
	struct node *node = base->link->loop->node;
	struct imap_ask_status *ask =
		container_of(base->ask, struct imap_ask_status, ask);
	struct store_txn *txn;
	enum err err;

	/* An older node would close the channel on this item. */
	if (node_feature_level(node) < DIRECTORY_LEVEL_QUOTA)
		ask->items &= ~(uint32_t)IMAP_STATUS_DELETED_STORAGE;
	if (!imap_op_read(base, node_directory(node), &txn))
		return;
	err = imap_find(base->link, txn, ask->name, ask->ask.arena, &op->found);
	if (!imap_op_read_end(base, &txn))
		return;
	/* RFC 4314 section 4: STATUS needs "r". */
	if (!err)
		err = imap_found_needs(&op->found, RIGHT_READ);
	if (!err && imap_rights_are_old(base, &op->found) &&
	    !node->settings->stale_sharing)
		err = ERR_UNAVAILABLE;
	if (err)
		imap_op_end(base, err);
	else
		imap_op_choose_copy(base, op->found.group, op->found.id,
				    status_count, status_answered);
}

void op_status_begin(struct imap_link *link, struct imap_ask *ask)
{
	struct status_op *op = imap_op_new(link, ask, sizeof(*op));

	imap_op_refresh(&op->op, node_directory(link->loop->node), status_find);
}

void op_status_found_begin(struct imap_link *link, struct imap_ask *ask,
			   uint32_t group, uint64_t mailbox)
{
	struct status_op *op = imap_op_new(link, ask, sizeof(*op));

	op->found.group = group;
	op->found.id = mailbox;
	imap_op_choose_copy(&op->op, group, mailbox, status_count,
			    status_answered);
}

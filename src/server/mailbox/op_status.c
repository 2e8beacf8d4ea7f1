/*
 * STATUS of a mailbox that need not be selected.
 *
 * FIND (imap_lookup.h) -> COPY (imap_copy.h) -> COUNT -> done
 *                           '-> answered by another node -> done
 *
 * Without a majority old numbers are told, as if nothing had happened: clients
 * take a refusal for a mailbox that is no more.
 */
#include "server/mailbox/op_status.h"

#include "cluster/directory/quota.h"
#include "server/mailbox/imap_copy.h"
#include "server/mailbox/imap_lookup.h"
#include "node/core/node.h"
#include "server/mailbox/imap_reroute.h"

struct status_op {
	struct imap_op op;
	struct imap_lookup lookup;
};

static void status_answered(struct imap_op *base)
{
	struct status_op *op = (struct status_op *)base;
	struct imap_ask_status *ask =
		container_of(base->ask, struct imap_ask_status, ask);

	ask->uidvalidity = op->lookup.found.uidvalidity;
	ask->mailbox_id =
		imap_mailbox_id_text(ask->ask.arena, op->lookup.found.id);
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
		node_replica(base->access->loop->node, op->lookup.found.group);
	struct mailgroup_status status;
	struct store_txn *txn;

	if (!imap_op_read_mailbox(base, replica, op->lookup.found.id, &txn))
		return;
	mailgroup_status_get(txn, op->lookup.found.id, base->access->user.id,
			     &status);
	if (!imap_op_read_end(base, &txn))
		return;
	op_status_fill(ask, &status);
	status_answered(base);
}

static void status_found(struct imap_op *base)
{
	struct status_op *op = (struct status_op *)base;
	struct imap_ask_status *ask =
		container_of(base->ask, struct imap_ask_status, ask);

	/* An older node would close the channel on this item. */
	if (node_feature_level(base->access->loop->node) <
	    DIRECTORY_LEVEL_QUOTA)
		ask->items &= ~(uint32_t)IMAP_STATUS_DELETED_STORAGE;
	imap_lookup_choose_copy(&op->lookup, status_count, status_answered);
}

/* RFC 4314 section 4: STATUS needs "r". */
void op_status_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	struct status_op *op = imap_op_new(handle, ask, sizeof(*op));

	imap_lookup_begin(&op->lookup, &op->op,
			  container_of(ask, struct imap_ask_status, ask)->name,
			  status_found);
}

void op_status_found_begin(struct mail_handle *handle, struct imap_ask *ask,
			   uint32_t group, uint64_t mailbox)
{
	struct status_op *op = imap_op_new(handle, ask, sizeof(*op));

	op->lookup.found.group = group;
	op->lookup.found.id = mailbox;
	imap_op_choose_copy(&op->op, group, mailbox, status_count,
			    status_answered);
}

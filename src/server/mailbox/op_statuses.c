/*
 * STATUS of many mailboxes at once, for LIST (RFC 5819).
 *
 * FIND -> COPY (imap_copy.h) -> COUNT -> done
 *           '-> answered by another node -> done
 *
 * The LIST's read index of the directory serves all its batches, even if it
 * failed: each further one would take READER_SHORT_MS to fail. The request is
 * cut before the first name of a second mail group, so it needs one read index
 * and at most one round trip. An entry that fails is not retried here: the
 * session sends a single STATUS for it (op_status.c).
 */
#include "cluster/mailgroup/mailgroup_move.h"
#include "node/core/node.h"
#include "proxy/channel.h"
#include "server/mailbox/imap_copy.h"
#include "server/mailbox/op_status.h"

struct statuses_op {
	struct imap_op op;
	uint32_t group;
};

static struct imap_ask_statuses *statuses_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_statuses, ask);
}

static void count_entry(struct imap_op *op, struct store_txn *txn,
			uint64_t mailbox, struct imap_ask_status *entry)
{
	struct mailgroup_status status;

	if (mailgroup_is_absent(txn, mailbox)) {
		entry->ask.err = ERR_MOVED;
		return;
	}
	mailgroup_status_get(txn, mailbox, op->access->user.id, &status);
	op_status_fill(entry, &status);
}

static void count_here(struct imap_op *base)
{
	struct statuses_op *op = (struct statuses_op *)base;
	struct imap_ask_statuses *ask = statuses_ask(base);
	struct replica *replica =
		node_replica(base->access->loop->node, op->group);
	struct store_txn *txn;

	if (!imap_op_read(base, replica, &txn))
		return;
	for (size_t i = 0; i < ask->count; i++)
		if (!ask->entries[i].ask.err)
			count_entry(base, txn, ask->mailboxes[i],
				    &ask->entries[i]);
	if (imap_op_read_end(base, &txn))
		imap_op_end(base, ERR_NONE);
}

static void counted_there(struct imap_op *op)
{
	imap_op_end(op, op->ask->err);
}

static enum err find_entry(struct imap_op *op, struct store_txn *txn,
			   struct slice name, struct imap_found *found_r)
{
	enum err err =
		imap_find(op->access, txn, name, op->ask->arena, found_r);

	if (!err)
		err = imap_found_needs(found_r, RIGHT_READ);
	if (!err && imap_rights_are_old(op, found_r) &&
	    !op->access->loop->node->settings->stale_sharing)
		err = ERR_UNAVAILABLE;
	return err;
}

/*
 * Returns how many names, from the first on, are readable and in one group.
 * If none is, the first entry has the reason.
 */
static size_t find_run(struct statuses_op *op, struct store_txn *txn)
{
	struct imap_ask_statuses *ask = statuses_ask(&op->op);
	size_t count;

	for (count = 0; count < ask->count; count++) {
		struct imap_ask_status *entry = &ask->entries[count];
		struct imap_found found;

		entry->ask.err = find_entry(&op->op, txn, entry->name, &found);
		if (entry->ask.err || (count > 0 && found.group != op->group))
			break;
		op->group = found.group;
		ask->mailboxes[count] = found.id;
		entry->uidvalidity = found.uidvalidity;
		if (entry->items & IMAP_STATUS_MAILBOXID)
			entry->mailbox_id =
				imap_mailbox_id_text(ask->ask.arena, found.id);
	}
	return count;
}

static void find(struct imap_op *base)
{
	struct statuses_op *op = (struct statuses_op *)base;
	struct imap_ask_statuses *ask = statuses_ask(base);
	struct store_txn *txn;
	size_t found;

	if (!imap_op_read(base, node_directory(base->access->loop->node), &txn))
		return;
	ask->mailboxes = arena_zalloc(ask->ask.arena, ask->count,
				      sizeof(*ask->mailboxes));
	found = find_run(op, txn);
	if (!imap_op_read_end(base, &txn))
		return;
	ask->count = found > 0 ? found : 1;
	if (found == 0)
		imap_op_end(base, ask->entries[0].ask.err);
	else
		imap_op_choose_copy(base, op->group, ask->mailboxes[0],
				    count_here, counted_there);
}

void op_statuses_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	struct statuses_op *op = imap_op_new(handle, ask, sizeof(*op));
	struct node *node = handle->access->loop->node;

	op->op.stale = !handle->access->listed_fresh;
	/* Even a node with a replica may have to send the request to another.
	 */
	if (node_feature_level(node) < CHANNEL_LEVEL_BATCHES)
		imap_op_end(&op->op, ERR_VERSION);
	else if (!node_directory(node))
		imap_op_end(&op->op, ERR_UNAVAILABLE);
	else
		find(&op->op);
}

void op_statuses_found_begin(struct mail_handle *handle, struct imap_ask *ask,
			     uint32_t group, uint64_t mailbox)
{
	struct statuses_op *op = imap_op_new(handle, ask, sizeof(*op));

	op->group = group;
	imap_op_choose_copy(&op->op, group, mailbox, count_here, counted_there);
}

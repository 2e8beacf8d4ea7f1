/*
 * STATUS of many mailboxes at once, for LIST (RFC 5819) and pipelined STATUS.
 *
 * The LIST's read index of the directory serves all its batches, even if it
 * failed: each further one would take READER_SHORT_MS to fail. The request is
 * cut before the first name of a second mail group, so it needs one read index
 * and at most one round trip. An entry that fails is not retried here: the
 * session sends a single STATUS for it (op_status.c).
 */
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "node/core/node.h"
#include "proxy/channel.h"
#include "server/mail/mailbox/imap_copy.h"
#include "server/mail/mailbox/ops/op_status.h"
#include "server/mail/mailbox/imap_lookup.h"

static struct imap_ask_statuses *statuses_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_statuses, ask);
}

/*
 * Returns how many names, from the first on, are readable and in one group.
 * If none is, the first entry has the reason.
 */
static size_t find_run(struct imap_op *op, struct store_txn *txn)
{
	struct imap_ask_statuses *ask = statuses_ask(op);
	size_t count;

	for (count = 0; count < ask->count; count++) {
		struct imap_ask_status *entry = &ask->entries[count];
		struct imap_found found;

		entry->ask.err =
			imap_find_readable(op, txn, entry->name, &found);
		if (entry->ask.err || (count > 0 && found.group != op->group))
			break;
		op->group = found.group;
		ask->mailboxes[count] = found.id;
		entry->mailbox = found.id;
		entry->uidvalidity = found.uidvalidity;
		if (entry->items & IMAP_STATUS_MAILBOXID)
			entry->mailbox_id = imap_mailbox_id_text(
				ask->ask.arena, found.shown_id);
	}
	return count;
}

static enum err find_mailboxes(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	struct imap_ask_statuses *ask = statuses_ask(op);
	size_t found;

	ask->mailboxes = arena_zalloc(ask->ask.arena, ask->count,
				      sizeof(*ask->mailboxes));
	found = find_run(op, txn);
	ask->count = found > 0 ? found : 1;
	op->mailbox = ask->mailboxes[0];
	return ask->entries[0].ask.err;
}

static void count_entry(struct imap_op *op, struct store_txn *txn,
			uint64_t mailbox, struct imap_ask_status *entry)
{
	struct mailgroup_status status;

	if (!imap_op_may_show(op, txn, mailbox)) {
		entry->ask.err = ERR_UNAVAILABLE;
		return;
	}
	if (mailgroup_is_absent(txn, mailbox)) {
		entry->ask.err = ERR_MOVED;
		return;
	}
	mailgroup_status_get(txn, mailbox, op->access->user.id, &status);
	op_status_fill(entry, txn, mailbox, &status);
}

static enum err count_entries(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	struct imap_ask_statuses *ask = statuses_ask(op);

	for (size_t i = 0; i < ask->count; i++)
		if (!ask->entries[i].ask.err)
			count_entry(op, txn, ask->mailboxes[i],
				    &ask->entries[i]);
	return ERR_NONE;
}

enum {
	REFRESH,
	FIND,
	CHOOSE,
	COUNT,
};

static struct flow_next refresh(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	if (op->access->serves_channel)
		return flow_go(flow, CHOOSE);
	if (statuses_ask(op)->without_list)
		return imap_op_refresh(flow, FIND);
	op->stale = !op->access->listed_fresh;
	return flow_go(flow, FIND);
}

static struct flow_next find(struct flow *flow)
{
	return flow_check(flow, imap_op_read_names(flow, find_mailboxes),
			  CHOOSE);
}

static struct flow_next choose(struct flow *flow)
{
	return flow_call(flow, &imap_choose_copy, COUNT);
}

static struct flow_next read_counts(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	if (op->elsewhere)
		return flow_end(flow, ERR_NONE);
	op->rows_key = statuses_ask(op)->mailboxes[0];
	op->mailbox = 0; /* a moved mailbox fails only its own entry */
	return imap_op_read_small(flow, count_entries, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(FIND, CHOOSE) },
	[FIND] = { "find the mailboxes", find, THEN(CHOOSE) },
	[CHOOSE] = { "choose a replica", choose, THEN(COUNT) },
	[COUNT] = { "read the counts", read_counts, THEN_END },
};

const struct imap_op_type op_statuses =
	IMAP_OP("LIST-STATUS", steps, struct imap_op, NULL);

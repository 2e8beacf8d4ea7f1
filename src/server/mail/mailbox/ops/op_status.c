/*
 * STATUS of a mailbox that need not be selected. Without a replica it is first
 * sent early, like OPEN (op_open.c).
 *
 * Without a majority old numbers are told, as if nothing had happened: clients
 * take a refusal for a mailbox that is no more.
 */
#include "server/mail/mailbox/ops/op_status.h"

#include "cluster/directory/accounts/quota.h"
#include "proxy/channel.h"
#include "server/mail/mailbox/channel/channel_near.h"
#include "server/mail/mailbox/imap_copy.h"
#include "server/mail/mailbox/imap_lookup.h"
#include "node/core/node.h"

static struct imap_ask_status *status_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_status, ask);
}

void op_status_fill(struct imap_ask_status *ask, struct store_txn *txn,
		    uint64_t mailbox, const struct mailgroup_status *status)
{
	if (ask->items & IMAP_STATUS_RECENT)
		ask->recent = mailgroup_recent_count(txn, mailbox, status);
	ask->messages = status->exists;
	ask->unseen = status->unseen;
	ask->deleted = status->deleted;
	ask->size = status->size;
	ask->deleted_size = status->deleted_size;
	ask->highestmodseq = status->highestmodseq;
	ask->uidnext = status->uidnext;
	ask->ask.err = status->sealed ? ERR_NOTFOUND : ERR_NONE;
}

static enum err read_counts(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	struct mailgroup_status status;

	mailgroup_status_get(txn, op->mailbox, op->access->user.id, &status);
	op_status_fill(status_ask(op), txn, op->mailbox, &status);
	return op->ask->err;
}

enum {
	EARLY,
	CONFIRM,
	FIND,
	CHOOSE,
	COUNT,
};

static struct flow_next send_early(struct flow *flow)
{
	struct imap_lookup *lookup = flow->owner;
	struct imap_ask_status *ask = status_ask(flow->owner);

	if (lookup->op.access->serves_channel)
		return ask->wants_directory_index
			       ? imap_lookup_serve(flow, &ask->directory_index,
						   CHOOSE)
			       : flow_go(flow, CHOOSE);
	lookup->name = ask->name;
	if (!imap_lookup_remote(flow))
		return flow_go(flow, FIND);
	ask->wants_directory_index = true;
	return imap_op_far(flow, &ask->ask, CONFIRM);
}

static struct flow_next confirm(struct flow *flow)
{
	struct imap_lookup *lookup = flow->owner;
	struct imap_ask_status *ask = status_ask(flow->owner);

	ask->wants_directory_index = false;
	if (!flow->err && imap_lookup_is_current(lookup, ask->directory_index))
		return flow_go(flow, COUNT);
	lookup->op.moved = false;
	return flow_go(flow, FIND);
}

/* RFC 4314 section 4: STATUS needs "r". */
static struct flow_next find(struct flow *flow)
{
	return flow_call(flow, &imap_look_up, CHOOSE);
}

static struct flow_next choose(struct flow *flow)
{
	return flow_call(flow, &imap_choose_copy, COUNT);
}

static struct flow_next count(struct flow *flow)
{
	struct imap_lookup *lookup = flow->owner;
	struct imap_ask_status *ask = status_ask(flow->owner);

	ask->mailbox = lookup->op.mailbox;
	ask->uidvalidity = lookup->found.uidvalidity;
	ask->mailbox_id =
		imap_mailbox_id_text(ask->ask.arena, lookup->found.shown_id);
	if (lookup->op.elsewhere)
		return flow_end(flow, ERR_NONE);
	return imap_op_read_small(flow, read_counts, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[EARLY] = { "count it early on another node", send_early,
		    THEN(CONFIRM, FIND, CHOOSE) },
	[CONFIRM] = { "confirm the early lookup", confirm, THEN(FIND, COUNT),
		      TAKES_ERRORS },
	[FIND] = { "find the mailbox", find, THEN(CHOOSE) },
	[CHOOSE] = { "choose a replica", choose, THEN(COUNT) },
	[COUNT] = { "read the counts", count, THEN_END },
};

const struct imap_op_type op_status =
	IMAP_OP("STATUS", steps, struct imap_lookup, NULL);

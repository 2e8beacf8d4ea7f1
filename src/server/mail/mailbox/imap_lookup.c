/*
 * A name lookup and its read indexes (imap_lookup.h).
 */
#include "server/mail/mailbox/imap_lookup.h"

#include "base/fault.h"
#include "node/core/node.h"
#include "server/mail/mailbox/channel/channel_near.h"

enum err imap_find_readable(const struct imap_op *op, struct store_txn *txn,
			    struct slice name, struct imap_found *found_r)
{
	const struct imap_ask *ask = op->ask;
	enum err err = ask->by_id
			       ? imap_find_id(op->access, txn, ask->by_id,
					      ACTION_READ, ask->arena, found_r)
			       : imap_find(op->access, txn, name, ACTION_READ,
					   ask->arena, found_r);

	if (!err && imap_rights_are_old(op, found_r) &&
	    !op->access->loop->node->settings->stale_sharing)
		err = ERR_UNAVAILABLE;
	return err;
}

static enum err find_mailbox(struct flow *flow, struct store_txn *txn)
{
	struct imap_lookup *lookup = flow->owner;
	enum err err = imap_find_readable(&lookup->op, txn, lookup->name,
					  &lookup->found);

	lookup->op.group = lookup->found.group;
	lookup->op.mailbox = lookup->found.id;
	return err;
}

/* False: the local directory has no such mailbox that the user may read. */
static bool look_up_early(struct flow *flow, struct replica *directory)
{
	struct imap_lookup *lookup = flow->owner;
	enum err err;

	if (!directory)
		return false;
	lookup->applied = replica_applied(directory);
	lookup->env = replica_env(directory);
	err = imap_op_read_names(flow, find_mailbox);
	lookup->op.unreadable = false; /* the next lookup decides */
	return !err;
}

static void both_answered(struct read_pair *pair)
{
	flow_resume(pair->owner, ERR_NONE);
}

enum {
	GUESS,
	CONFIRM,
	FIND,
};

static struct flow_next guess(struct flow *flow)
{
	struct imap_lookup *lookup = flow->owner;
	struct imap_op *op = &lookup->op;
	struct replica *directory = node_directory(flow->node);

	op->replica = NULL;
	if (index_reuse_covers(&op->handle->indexes, flow->node, 0))
		return flow_end(flow, imap_op_read_names(flow, find_mailbox));
	index_reuse_begin_mail(&op->handle->indexes, flow->node);
	if (look_up_early(flow, directory) &&
	    !channel_is_far(op->access, op->group))
		op->replica = node_replica(flow->node, op->group);
	if (!op->replica)
		return flow_read_index(flow, 0, FIND);
	read_pair_begin(&lookup->pair, directory, op->replica, flow->home, flow,
			both_answered);
	return flow_wait(CONFIRM);
}

static struct flow_next confirm(struct flow *flow)
{
	struct imap_lookup *lookup = flow->owner;
	struct imap_op *op = &lookup->op;
	const struct read_index *read = &lookup->pair.reads[0];

	if (read->err || read->index != lookup->applied ||
	    replica_env(node_directory(flow->node)) != lookup->env) {
		PROBE("lookup: the early lookup is repeated");
		return flow_check(flow, read->err, FIND);
	}
	index_reuse_record(&op->handle->indexes, flow->node, 0);
	op->has_index = node_replica(flow->node, op->group) == op->replica;
	op->index_err = lookup->pair.reads[1].err;
	return flow_end(flow, ERR_NONE);
}

static struct flow_next find(struct flow *flow)
{
	struct imap_lookup *lookup = flow->owner;

	lookup->op.stale = flow->err != ERR_NONE;
	if (!flow->err)
		index_reuse_record(&lookup->op.handle->indexes, flow->node, 0);
	return flow_end(flow, imap_op_read_names(flow, find_mailbox));
}

static const struct flow_step steps[] = {
	[GUESS] = { "take the read indexes", guess, THEN(CONFIRM, FIND) },
	[CONFIRM] = { "confirm the early lookup", confirm, THEN(FIND) },
	[FIND] = { "find the mailbox", find, THEN_END, TAKES_ERRORS },
};

const struct flow_table imap_look_up = FLOW_TABLE("a mailbox lookup", steps);

bool imap_lookup_remote(struct flow *flow)
{
	const struct imap_op *op = flow->owner;

	/* The user's own group is a cheap test: it spares a second lookup. */
	return channel_is_far(op->access, op->access->user.group) &&
	       look_up_early(flow, node_directory(flow->node)) &&
	       channel_is_far(op->access, op->group);
}

static void both_served(struct read_pair *pair)
{
	struct flow *flow = pair->owner;
	struct imap_lookup *lookup = flow->owner;

	*lookup->directory_index =
		pair->reads[0].err ? 0 : pair->reads[0].index;
	lookup->op.has_index = true;
	lookup->op.index_err = pair->reads[1].err;
	flow_resume(flow, ERR_NONE);
}

struct flow_next imap_lookup_serve(struct flow *flow, uint64_t *index_r,
				   unsigned next)
{
	struct imap_lookup *lookup = flow->owner;
	struct replica *directory = node_directory(flow->node);

	if (!directory || !lookup->op.replica)
		return flow_go(flow, next);
	lookup->directory_index = index_r;
	read_pair_begin(&lookup->pair, directory, lookup->op.replica,
			flow->home, flow, both_served);
	return flow_wait(next);
}

bool imap_lookup_is_current(const struct imap_lookup *lookup, uint64_t index)
{
	const struct node *node = lookup->op.access->loop->node;
	struct replica *directory = node_directory(node);

	if (index == 0 || index > lookup->applied || !directory ||
	    replica_env(directory) != lookup->env)
		return false;
	index_reuse_record(&lookup->op.handle->indexes, node, 0);
	return true;
}

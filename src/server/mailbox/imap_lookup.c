/*
 * A name lookup and its read indexes (imap_lookup.h).
 *
 * early lookup -> read indexes of both -> directory unchanged -> next
 *   |                '- changed, or no majority ---.
 *   '- no local mailbox: directory's read index -> lookup -> next
 */
#include "server/mailbox/imap_lookup.h"

#include "base/fault.h"
#include "node/core/node.h"
#include "server/mailbox/channel_near.h"
#include "server/mailbox/imap_copy.h"
#include "server/login/client_login.h"

static enum err find(struct imap_lookup *lookup, struct store_txn *txn)
{
	const struct imap_op *op = lookup->op;

	if (op->ask->by_id)
		return imap_find_id(op->access, txn, op->ask->by_id,
				    op->ask->arena, &lookup->found);
	return imap_find(op->access, txn, lookup->name, op->ask->arena,
			 &lookup->found);
}

/* ---- after the directory's read index ---- */

static void look_up(struct imap_lookup *lookup, enum err read_err)
{
	struct imap_op *op = lookup->op;
	struct node *node = op->access->loop->node;
	struct store_txn *txn;
	enum err err;

	op->stale = read_err != ERR_NONE;
	if (!imap_op_read(op, node_directory(node), &txn))
		return;
	err = find(lookup, txn);
	if (!imap_op_read_end(op, &txn))
		return;
	if (!err)
		err = imap_found_needs(&lookup->found, RIGHT_READ);
	if (!err && imap_rights_are_old(op, &lookup->found) &&
	    !node->settings->stale_sharing)
		err = ERR_UNAVAILABLE;
	if (err)
		imap_op_end(op, err);
	else
		lookup->next(op);
}

static void directory_answered(struct read_index *read)
{
	look_up(read->owner, read->err);
}

/* ---- before it ---- */

/* False: the local directory has no such mailbox that the user may read. */
static bool look_up_early(struct imap_lookup *lookup, struct replica *directory)
{
	struct imap_op *op = lookup->op;
	struct mail_access *access = op->access;
	struct store_txn *txn;
	bool found;

	lookup->applied = replica_applied(directory);
	lookup->env = replica_env(directory);
	if (!lookup->env || store_read_begin(lookup->env, &txn))
		return false;
	found = client_login_owns_name(txn, &access->user) &&
		!find(lookup, txn) &&
		!imap_found_needs(&lookup->found, RIGHT_READ) &&
		!store_txn_error(txn);
	store_end(&txn);
	return found;
}

static void both_answered(struct read_pair *pair)
{
	struct imap_lookup *lookup = pair->owner;
	const struct read_index *read = &pair->reads[0];
	struct replica *directory =
		node_directory(lookup->op->access->loop->node);

	if (read->err || read->index != lookup->applied ||
	    replica_env(directory) != lookup->env) {
		PROBE("lookup: the early lookup is repeated");
		look_up(lookup, read->err);
		return;
	}
	lookup->has_group = true;
	lookup->next(lookup->op);
}

void imap_lookup_begin(struct imap_lookup *lookup, struct imap_op *op,
		       struct slice name, imap_op_step *next)
{
	struct mail_access *access = op->access;
	struct replica *directory = node_directory(access->loop->node);
	struct replica *group = NULL;

	*lookup = (struct imap_lookup){ .op = op, .name = name, .next = next };
	if (!directory) {
		imap_op_end(op, ERR_UNAVAILABLE);
		return;
	}
	if (look_up_early(lookup, directory) &&
	    !channel_is_far(access, lookup->found.group))
		group = node_replica(access->loop->node, lookup->found.group);
	if (group) {
		lookup->group = group;
		read_pair_begin(&lookup->pair, directory, group,
				access->loop->executor, lookup, both_answered);
		return;
	}
	lookup->read.home = access->loop->executor;
	lookup->read.owner = lookup;
	replica_read_index(directory, &lookup->read, directory_answered);
}

bool imap_lookup_remote(struct imap_lookup *lookup, struct imap_op *op,
			struct slice name)
{
	struct mail_access *access = op->access;
	struct replica *directory = node_directory(access->loop->node);

	*lookup = (struct imap_lookup){ .op = op, .name = name };
	/* The user's own group is a cheap test: it spares a second lookup. */
	return directory && channel_is_far(access, access->user.group) &&
	       look_up_early(lookup, directory) &&
	       channel_is_far(access, lookup->found.group);
}

bool imap_lookup_is_current(const struct imap_lookup *lookup, uint64_t index)
{
	struct replica *directory =
		node_directory(lookup->op->access->loop->node);

	return index > 0 && index <= lookup->applied && directory &&
	       replica_env(directory) == lookup->env;
}

void imap_lookup_choose_copy(struct imap_lookup *lookup, imap_op_step *here,
			     imap_op_step *there)
{
	struct imap_op *op = lookup->op;
	const struct imap_found *found = &lookup->found;

	if (!lookup->has_group || node_replica(op->access->loop->node,
					       found->group) != lookup->group) {
		imap_op_choose_copy(op, found->group, found->id, here, there);
		return;
	}
	op->stale = lookup->pair.reads[1].err != ERR_NONE;
	imap_op_choose_refreshed(op, found->group, found->id, here, there);
}

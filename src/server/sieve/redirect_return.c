/*
 * Returns a redirect to its user (redirect_return.h), who may have been renamed
 * or moved to another group since it was queued:
 *
 *   read index of the directory -> find the INBOX -> reserve -> offer
 */
#include "server/sieve/redirect_return.h"

#include "base/pack.h"
#include "cluster/directory/directory.h"

static void finish(struct redirect_return *op, enum err err)
{
	proposal_fini(&op->proposal);
	op->err = err;
	op->done(op);
}

static void answered(struct offer *offer)
{
	struct redirect_return *op = offer->owner;
	struct mailgroup_deliver_result result;
	enum err err = offer->err;

	if (!err)
		err = mailgroup_deliver_result(buf_slice(&op->proposal.result),
					       &result);
	if (!err)
		err = result.deliveries[0].err;
	finish(op, err == ERR_NOTFOUND ? ERR_UNAVAILABLE : err);
}

static enum err encode(struct offer *offer, struct buf *out)
{
	const struct redirect_return *op = offer->owner;
	const struct mailgroup_deliver_window command = {
		.window_ms = MAILGROUP_DELIVERED_MS,
		.deliver = {
			.holders = { offer->holders.raft_ids,
				     offer->holders.count },
			.hash = op->body,
			.size = op->entry->size - op->entry->mail.text.len,
			.date_s = (int64_t)(op->entry->queued_ms / 1000),
			.deliveries = &op->delivery,
			.count = 1,
		},
	};

	return mailgroup_deliver_window_encode(&command, out);
}

static void hash_at(const struct offer *offer, size_t n unused_arg,
		    struct sha256 *hash_r)
{
	*hash_r = ((const struct redirect_return *)offer->owner)->body;
}

static void reserved(struct proposal *proposal)
{
	struct redirect_return *op = proposal->owner;

	if (proposal->err)
		finish(op, proposal->err);
	else
		offer_submit(&op->offer, answered);
}

static bool find_root(struct store_txn *txn, struct slice name, uint64_t user,
		      struct directory_mailbox *inbox_r)
{
	return directory_mailbox_find(txn, names_root(name), inbox_r) &&
	       inbox_r->root == user;
}

/* A rename of the user keeps the INBOX's id, and one of INBOX keeps its name.
 */
static enum err find_inbox(struct redirect_return *op, struct store_txn *txn)
{
	const struct outbox_owner *owner = &op->entry->owner;
	struct directory_mailbox inbox;
	struct buf name = { 0 };
	bool found;

	names_add_inbox(owner->name, &name);
	found = find_root(txn, buf_slice(&name), owner->id, &inbox) ||
		(directory_mailbox_find_id(txn, owner->inbox, &inbox) &&
		 find_root(txn, inbox.name, owner->id, &inbox));
	buf_fini(&name);
	if (!found)
		return store_txn_error(txn) ? ERR_UNAVAILABLE : ERR_NOTFOUND;
	op->delivery.target.mailbox = inbox.id;
	op->delivery.target.root = inbox.root;
	op->offer.group = inbox.group;
	op->offer.proposer = node_proposer(op->node, inbox.group);
	return op->offer.proposer ? ERR_NONE : ERR_UNAVAILABLE;
}

static void directory_is_current(struct read_index *read)
{
	struct redirect_return *op = read->owner;
	struct store_env *env = replica_env(node_directory(op->node));
	enum err err = ERR_UNAVAILABLE;
	struct store_txn *txn;

	if (!read->err && env && !store_read_begin(env, &txn)) {
		err = find_inbox(op, txn);
		store_end(&txn);
	}
	if (err)
		finish(op, err);
	else
		proposer_reserve(op->offer.proposer, &op->proposal, reserved);
}

void redirect_return_start(struct redirect_return *op,
			   redirect_return_done *done)
{
	struct executor *home = io_loop_executor(op->node->main);
	struct buf key = { 0 };

	op->done = done;
	op->delivery =
		(struct mailgroup_delivery){ .user = op->entry->owner.id };
	/* Several redirects of one message leave one copy. */
	pack_bytes(&key, SLICE_LIT("redirect"));
	pack_u64(&key, op->entry->owner.id);
	buf_add_slice(&key, sha256_slice(&op->body));
	sha256(buf_slice(&key), &op->delivery.key);
	buf_fini(&key);
	proposal_init(&op->proposal, home, op);
	op->offer = (struct offer){
		.courier = op->node->courier,
		.clock = io_loop_clock(op->node->main),
		.home = home,
		.owner = op,
		.proposal = &op->proposal,
		.source = op->group,
		.count = 1,
		.kind = MAILGROUP_DELIVER_WINDOW,
		.version = MAILGROUP_COMMAND_VERSION,
		.hash_at = hash_at,
		.encode = encode,
	};
	op->read = (struct read_index){ .home = home, .owner = op };
	replica_read_index(node_directory(op->node), &op->read,
			   directory_is_current);
}

/*
 * Reads and sets the quota of a user.
 *
 * QUOTA:      DIRECTORY (read index) -> FIND the root and its limits
 *               -> the usage, from a local or remote replica (imap_copy.h)
 * SET_QUOTA:  DIRECTORY (read index) -> FIND the root -> USER_SET
 *
 * Each user has one root. Shared mailboxes, and those on foreign backends, have
 * none.
 */
#include "cluster/access/domains.h"
#include "cluster/directory/quota.h"
#include "node/core/node.h"
#include "node/core/user_names.h"
#include "server/mailbox/administration.h"
#include "server/mailbox/imap_copy.h"
#include "server/mailbox/imap_reroute.h"

/* The quota root that a client's name belongs to. */
struct root {
	struct directory_user user;
	struct directory_mailbox inbox;
	bool is_named; /* the name is that of the root itself */
	bool may_read;
	bool may_set;
};

struct quota_op {
	struct imap_op op;
	uint32_t group;
	uint64_t inbox;
};

/* Whether the session's user administers the domain of an internal name. */
static bool administers(const struct mail_access *access, struct store_txn *txn,
			struct slice name)
{
	return domain_is_administered_by(
		txn, names_domain(name),
		user_names_default_domain(access->loop->node->settings),
		buf_slice(&access->user.name));
}

/*
 * False: there is none, and only `may_set` is filled. The mailbox need not
 * exist. The records borrow from `txn`.
 */
static bool find_root(struct imap_op *op, struct store_txn *txn,
		      struct slice name, struct root *root_r)
{
	struct mail_access *access = op->access;
	struct buf owner = { 0 };
	struct imap_found found;
	bool has_user;
	enum err err = imap_find(access, txn, name, op->ask->arena, &found);

	root_r->may_set =
		found.name.len > 0 && administers(access, txn, found.name);
	has_user = found.name.len > 0 && names_add_owner(found.name, &owner) &&
		   directory_user_find(
			   txn, arena_slice(op->ask->arena, buf_slice(&owner)),
			   &root_r->user);
	buf_fini(&owner);
	if (!has_user ||
	    !directory_mailbox_find(txn, names_root(found.name),
				    &root_r->inbox) ||
	    !directory_is_served(&root_r->inbox))
		return false;
	root_r->is_named = names_is_root(found.name);
	/* RFC 9208 section 6: the usage is told to those who may read. */
	root_r->may_read = root_r->may_set ||
			   root_r->user.id == access->user.id ||
			   (!err && (found.rights & RIGHT_READ) &&
			    (!imap_rights_are_old(op, &found) ||
			     access->loop->node->settings->stale_sharing));
	return true;
}

/* ---- QUOTA ---- */

static struct imap_ask_quota *quota_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_quota, ask);
}

static void usage_answered(struct imap_op *op)
{
	imap_op_end(op, op->ask->err);
}

static void usage_count(struct imap_op *base)
{
	struct quota_op *op = (struct quota_op *)base;
	struct imap_ask_quota *ask = quota_ask(base);
	struct replica *replica =
		node_replica(base->access->loop->node, op->group);
	struct mailgroup_usage usage;
	struct store_txn *txn;

	if (!imap_op_read_mailbox(base, replica, op->inbox, &txn))
		return;
	mailgroup_usage_get(txn, ask->root_id, &usage);
	if (!imap_op_read_end(base, &txn))
		return;
	ask->usage = (struct imap_quota){ usage.octets, usage.messages };
	imap_op_end(base, ERR_NONE);
}

static uint64_t limit_to_port(uint64_t limit)
{
	return limit == QUOTA_UNLIMITED ? IMAP_QUOTA_UNLIMITED : limit;
}

/* Fills the answer but for the usage. False: no usage is needed. */
static bool describe_root(struct quota_op *op, struct store_txn *txn)
{
	struct imap_ask_quota *ask = quota_ask(&op->op);
	struct namespace_view view;
	struct quota_limits limits;
	struct buf name = { 0 };
	struct root root;
	bool limited;

	ask->root = SLICE_NONE;
	if (!find_root(&op->op, txn, ask->name, &root) || !root.may_read ||
	    (ask->is_root && !root.is_named))
		return false;
	limits = quota_of_user(txn, &root.user);
	limited = limits.bytes != QUOTA_UNLIMITED ||
		  limits.messages != QUOTA_UNLIMITED;
	(void)administration_view(op->op.access, ask->name, &view);
	if ((limited || ask->is_root) &&
	    namespace_to_client(&view, root.inbox.name, &name))
		ask->root = arena_slice(ask->ask.arena, buf_slice(&name));
	buf_fini(&name);
	ask->limits = (struct imap_quota){ limit_to_port(limits.bytes),
					   limit_to_port(limits.messages) };
	ask->root_id = root.user.id;
	op->group = root.inbox.group;
	op->inbox = root.inbox.id;
	return limited;
}

/* Only clusters at DIRECTORY_LEVEL_QUOTA have limits, and CHANNEL_QUOTA. */
static void quota_find(struct imap_op *base)
{
	struct quota_op *op = (struct quota_op *)base;
	struct node *node = base->access->loop->node;
	struct store_txn *txn;
	bool limited;

	if (!imap_op_read(base, node_directory(node), &txn))
		return;
	limited = describe_root(op, txn);
	if (!imap_op_read_end(base, &txn))
		return;
	if (limited)
		imap_op_choose_copy(base, op->group, op->inbox, usage_count,
				    usage_answered);
	else
		imap_op_end(base, ERR_NONE);
}

void op_quota_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	struct quota_op *op = imap_op_new(handle, ask, sizeof(*op));

	imap_op_refresh(&op->op, node_directory(handle->access->loop->node),
			quota_find);
}

void op_quota_found_begin(struct mail_handle *handle, struct imap_ask *ask,
			  uint32_t group, uint64_t mailbox)
{
	struct quota_op *op = imap_op_new(handle, ask, sizeof(*op));

	op->group = group;
	op->inbox = mailbox;
	imap_op_choose_copy(&op->op, group, mailbox, usage_count,
			    usage_answered);
}

/* ---- SET_QUOTA ---- */

static bool limit_to_store(uint64_t limit, uint64_t *stored_r)
{
	if (limit == IMAP_QUOTA_UNLIMITED)
		*stored_r = QUOTA_UNLIMITED;
	else if (limit <= QUOTA_MAX)
		*stored_r = limit > 0 ? limit : QUOTA_ZERO;
	else
		return false;
	return true;
}

static enum err refuse(struct imap_op *op, enum err err, const char *why)
{
	op->ask->why = why;
	return err;
}

static enum err encode_limits(struct imap_op *op, struct store_txn *txn)
{
	const struct imap_ask_set_quota *ask =
		container_of(op->ask, struct imap_ask_set_quota, ask);
	struct directory_user_set command = { .fields = DIRECTORY_USER_QUOTA };
	struct root root;
	bool found = find_root(op, txn, ask->root, &root);

	if (!root.may_set)
		return refuse(op, ERR_DENIED,
			      "only an administrator can set quotas");
	if (!found || !root.is_named)
		return refuse(op, ERR_NOTFOUND,
			      "no such quota root: only the INBOX of a user in "
			      "this cluster can have a quota");
	if (node_feature_level(op->access->loop->node) < DIRECTORY_LEVEL_QUOTA)
		return refuse(op, ERR_UNAVAILABLE,
			      "some nodes run a release without quotas");
	if (!limit_to_store(ask->limits.bytes, &command.quota_octets) ||
	    !limit_to_store(ask->limits.messages, &command.quota_messages))
		return refuse(op, ERR_LIMIT, "the limit is too large");
	command.name = root.user.name;
	return directory_user_set_encode(&command, imap_op_body(op));
}

static void set_answered(struct imap_op *op)
{
	imap_op_end(op, op->proposal.err);
}

static void set_find(struct imap_op *op)
{
	struct store_txn *txn;
	enum err err;

	if (!imap_op_read(op, node_directory(op->access->loop->node), &txn))
		return;
	err = encode_limits(op, txn);
	if (!imap_op_read_end(op, &txn))
		return;
	if (err)
		imap_op_end(op, err);
	else
		imap_op_propose(op, 0, DIRECTORY_USER_SET, set_answered);
}

void op_set_quota_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	imap_op_read_index(imap_op_new(handle, ask, sizeof(struct imap_op)),
			   node_directory(handle->access->loop->node),
			   set_find);
}

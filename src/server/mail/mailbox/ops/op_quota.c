/*
 * Reads and sets the quota of a user or of a shared tree.
 *
 * Each of them has one root. Mailboxes on foreign backends have none.
 */
#include "cluster/directory/mailboxes/quota_roots.h"
#include "node/core/node.h"
#include "node/flow/flow_directory.h"
#include "server/mail/mailbox/administration.h"
#include "server/mail/mailbox/imap_copy.h"

/* The quota root that a client's name belongs to. */
struct root {
	bool is_shared;
	struct directory_user user;     /* unless it is shared */
	struct directory_mailbox inbox; /* or the top of the shared tree */
	bool is_named; /* the name is that of the root itself */
	bool may_read;
	struct permit permit; /* for the user, or for the shared tree */
};

/*
 * False: there is none, and only `permit` is filled. The mailbox need not
 * exist. The records borrow from `txn`.
 */
static bool find_root(struct imap_op *op, struct store_txn *txn,
		      struct slice name, struct root *root_r)
{
	struct mail_access *access = op->access;
	const struct actor *actor = &access->user.actor;
	struct buf owner = { 0 };
	struct imap_found found;
	bool has_user;
	enum err err = imap_find(access, txn, name, ACTION_READ, op->ask->arena,
				 &found);

	root_r->permit = (struct permit){ 0 };
	if (found.name.len == 0)
		return false;
	root_r->is_shared = !names_add_owner(found.name, &owner);
	root_r->permit =
		root_r->is_shared
			? permit_for_name(txn, actor, found.name)
			: permit_for_account(txn, actor, buf_slice(&owner));
	has_user = !root_r->is_shared &&
		   directory_user_find(
			   txn, arena_slice(op->ask->arena, buf_slice(&owner)),
			   &root_r->user);
	buf_fini(&owner);
	if ((!has_user && !root_r->is_shared) ||
	    !directory_mailbox_find(txn, names_root(found.name),
				    &root_r->inbox) ||
	    !directory_is_served(&root_r->inbox))
		return false;
	root_r->is_named = names_is_root(found.name);
	/* RFC 9208 section 6: the usage is told to those who may read. */
	root_r->may_read =
		permit_allows(&root_r->permit, ACTION_SHOW_QUOTA) ||
		(!err && (!imap_rights_are_old(op, &found) ||
			  access->loop->node->settings->stale_sharing));
	return true;
}

/* ---- QUOTA ---- */

static struct imap_ask_quota *quota_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_quota, ask);
}

static uint64_t limit_to_port(uint64_t limit)
{
	return limit == QUOTA_UNLIMITED ? IMAP_QUOTA_UNLIMITED : limit;
}

/* Fills the answer but for the usage. op->mailbox is 0 if none is needed. */
static enum err describe_root(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	struct imap_ask_quota *ask = quota_ask(op);
	struct namespace_view view;
	struct quota_limits limits;
	struct buf name = { 0 };
	struct root root;
	bool limited;

	ask->root = SLICE_NONE;
	op->mailbox = 0;
	if (!find_root(op, txn, ask->name, &root) || !root.may_read ||
	    (ask->is_root && !root.is_named))
		return op->stale && ask->is_root ? ERR_UNAVAILABLE : ERR_NONE;
	limits = root.is_shared ? quota_of_shared(txn, root.inbox.id)
				: quota_of_user(txn, &root.user);
	limited = quota_is_limited(limits);
	(void)administration_view(op->access, ask->name, &view);
	if ((limited || ask->is_root) &&
	    namespace_to_client(&view, root.inbox.name, &name))
		ask->root = arena_slice(ask->ask.arena, buf_slice(&name));
	buf_fini(&name);
	ask->limits = (struct imap_quota){ limit_to_port(limits.bytes),
					   limit_to_port(limits.messages) };
	ask->root_id = root.inbox.root;
	op->group = root.inbox.group;
	op->mailbox = limited ? root.inbox.id : 0;
	return ERR_NONE;
}

static enum err read_usage(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	struct mailgroup_usage usage;

	mailgroup_usage_get(txn, quota_ask(op)->root_id, &usage);
	quota_ask(op)->usage =
		(struct imap_quota){ usage.octets, usage.messages };
	return ERR_NONE;
}

enum {
	REFRESH,
	FIND,
	COUNT,
};

static struct flow_next refresh(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	if (op->access->serves_channel)
		return flow_call(flow, &imap_choose_copy, COUNT);
	return imap_op_refresh(flow, FIND);
}

static struct flow_next find(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	enum err err = imap_op_read_names(flow, describe_root);

	if (err || op->mailbox == 0)
		return flow_end(flow, err);
	return flow_call(flow, &imap_choose_copy, COUNT);
}

static struct flow_next count(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	if (op->elsewhere)
		return flow_end(flow, ERR_NONE);
	return imap_op_read_small(flow, read_usage, FLOW_DONE);
}

static const struct flow_step get_steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(FIND, COUNT) },
	[FIND] = { "find the quota root", find, THEN(COUNT) },
	[COUNT] = { "read the usage", count, THEN_END },
};

const struct imap_op_type op_quota =
	IMAP_OP("GETQUOTA", get_steps, struct imap_op, NULL);

/* ---- SET_QUOTA ---- */

struct set_quota_op {
	struct imap_op op;
	uint16_t kind; /* of the command */
	struct permit permit;
};

static uint64_t limit_of_port(uint64_t limit)
{
	return limit == IMAP_QUOTA_UNLIMITED ? QUOTA_UNLIMITED : limit;
}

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

static enum err encode_limits(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	const struct imap_ask_set_quota *ask =
		container_of(op->ask, struct imap_ask_set_quota, ask);
	struct directory_user_set command = { .fields = DIRECTORY_USER_QUOTA };
	struct root root;
	bool found = find_root(op, txn, ask->root, &root);

	((struct set_quota_op *)op)->permit = root.permit;
	if (!permit_allows(&root.permit, ACTION_SET_TREE_QUOTA))
		return refuse(op, ERR_DENIED,
			      actor_is_administrator(&op->access->user.actor)
				      ? "only an administrator of the cluster "
					"can set this quota"
				      : "only an administrator can set quotas");
	if (!found || !root.is_named)
		return refuse(op, ERR_NOTFOUND,
			      "no such quota root: only the INBOX of a user in "
			      "this cluster and a top-level shared folder can "
			      "have a quota");
	if (!limit_to_store(ask->limits.bytes, &command.quota_octets) ||
	    !limit_to_store(ask->limits.messages, &command.quota_messages))
		return refuse(op, ERR_LIMIT, "the limit is too large");
	((struct set_quota_op *)op)->kind =
		root.is_shared ? DIRECTORY_ANNOTATE : DIRECTORY_USER_SET;
	if (root.is_shared)
		return quota_shared_encode(
			root.inbox.id,
			(struct quota_limits){
				limit_of_port(ask->limits.bytes),
				limit_of_port(ask->limits.messages) },
			flow_command(flow));
	command.name = root.user.name;
	return directory_user_set_encode(&command, flow_command(flow));
}

enum {
	SET_REFRESH,
	SET_PROPOSE,
};

static struct flow_next set_propose(struct flow *flow)
{
	const struct set_quota_op *op = flow->owner;
	enum err err = imap_op_read_names(flow, encode_limits);

	return imap_op_propose(flow, &op->permit, ACTION_SET_TREE_QUOTA, 0,
			       op->kind, err, FLOW_DONE);
}

static const struct flow_step set_steps[] = {
	[SET_REFRESH] = { "refresh the directory", flow_refresh,
			  THEN(SET_PROPOSE) },
	[SET_PROPOSE] = { "commit the limits", set_propose, THEN_END },
};

const struct imap_op_type op_set_quota =
	IMAP_OP("SETQUOTA", set_steps, struct set_quota_op, NULL);

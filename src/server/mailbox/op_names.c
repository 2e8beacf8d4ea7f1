/*
 * CREATE, DELETE, RENAME, SUBSCRIBE: one entry of the directory each
 * (architecture.md 7).
 *
 * DIRECTORY (read index) -> FIND and rights -> COMMAND -> done
 *
 * A command names the id whose rights were checked; if another mailbox has
 * the name by the time it is applied (ERR_STALE), the op starts again.
 */
#include "cluster/access/user_rename.h"
#include "cluster/directory/name_rules.h"
#include "node/core/inheritance.h"
#include "server/mailbox/administration.h"
#include "server/mailbox/foreign_names.h"
#include "server/mailbox/imap_op.h"
#include "node/core/node.h"
#include "node/core/user_names.h"

/* Tries before somebody who renames all the time gets the better of us. */
#define STALE_TRIES 8

struct names_op {
	struct imap_op op;
	struct imap_found found;
	struct imap_found target; /* RENAME: the new name */
	struct directory_user_rename user_rename;
	enum err encode_err; /* of that command */
	unsigned tries;
	uint16_t kind;
	imap_op_step *encode; /* fills the proposal, or ends the op */
	imap_op_step *applied;
};

static void names_find(struct imap_op *base);

/* Which limit a command that was refused with ERR_LIMIT has met. */
static const char *limit_text(const struct names_op *op)
{
	struct arena *arena = op->op.ask->arena;

	if (op->kind == DIRECTORY_SUBSCRIBE)
		return arena_printf(arena,
				    "a user can have at most %d subscriptions",
				    DIRECTORY_SUBSCRIPTIONS_MAX);
	if (op->kind == DIRECTORY_RENAME)
		return arena_printf(
			arena,
			"the name of a subfolder would be longer than %d "
			"bytes, or there would be more than %d folders",
			NAMES_MAILBOX_MAX, DIRECTORY_TREE_MAX);
	return arena_printf(arena, "a user can have at most %d folders",
			    DIRECTORY_TREE_MAX);
}

static void names_answered(struct imap_op *base)
{
	struct names_op *op = (struct names_op *)base;
	enum err err = base->proposal.err;

	if (err == ERR_LIMIT)
		base->ask->why = limit_text(op);
	if (op->kind == DIRECTORY_USER_RENAME)
		base->ask->why = user_rename_refusal(err);
	if (err == ERR_STALE && ++op->tries < STALE_TRIES)
		imap_op_read_index(base,
				   node_directory(base->access->loop->node),
				   names_find);
	else if (err)
		imap_op_end(base, err == ERR_STALE ? ERR_INUSE : err);
	else if (op->applied)
		op->applied(base);
	else
		imap_op_end(base, ERR_NONE);
}

/* Proposes what was encoded into the proposal's body. */
static void names_propose(struct names_op *op, enum err err)
{
	if (err)
		imap_op_end(&op->op, err);
	else
		imap_op_propose(&op->op, 0, op->kind, names_answered);
}

static void names_find(struct imap_op *base)
{
	((struct names_op *)base)->encode(base);
}

static void names_begin(struct mail_handle *handle, struct imap_ask *ask,
			uint16_t kind, imap_op_step *encode,
			imap_op_step *applied)
{
	struct names_op *op = imap_op_new(handle, ask, sizeof(*op));

	op->kind = kind;
	op->encode = encode;
	op->applied = applied;
	imap_op_read_index(&op->op, node_directory(handle->access->loop->node),
			   names_find);
}

static bool is_inbox(struct slice name)
{
	return names_is_personal(name) && names_is_root(name);
}

/*
 * May a mailbox of this internal name be made? A name that the client may not
 * know of answers as if the right were missing above it.
 */
static enum err may_create(struct mail_access *access, struct store_txn *txn,
			   const struct imap_found *found, enum err err)
{
	if (err == ERR_INVALID || err == ERR_LIMIT)
		return err;
	if (found->exists && (found->rights & RIGHT_LOOKUP))
		return ERR_EXISTS;
	if (!found->name.len)
		return ERR_CANNOT; /* the prefix of a namespace */
	if (access->user.administers && is_inbox(found->name) &&
	    !administration_manages(access, txn, found->name))
		return ERR_DENIED;
	if (!(imap_parent_rights(access, txn, found->name) & RIGHT_CREATE))
		return ERR_DENIED;
	return found->exists ? ERR_DENIED : ERR_NONE;
}

/* Looks up the name of a new mailbox. A refusal of the name gets a reason. */
static enum err find_new_name(struct names_op *op, struct store_txn *txn,
			      struct slice client, struct imap_found *found_r)
{
	struct mail_access *access = op->op.access;
	struct imap_ask *ask = op->op.ask;
	struct buf name = { 0 };
	struct buf why = { 0 };
	enum err err = imap_find_new(access, txn, client, ask->arena, found_r);
	struct namespace_view view;

	(void)administration_view(access, client, &view);
	err = may_create(access, txn, found_r, err);
	if (!err)
		err = name_rules_mailbox(txn, found_r->name, &why);
	else if (!user_names_folder(&view, txn, client, &name, &why))
		buf_clear(&why); /* the name is not what was refused */
	if (why.len > 0)
		ask->why =
			arena_printf(ask->arena, "the name %s", buf_cstr(&why));
	buf_fini(&name);
	buf_fini(&why);
	return err;
}

/* Is the user neither the owner of this name nor its administrator? */
static bool is_guest(const struct mail_access *access, struct store_txn *txn,
		     struct slice name)
{
	return !names_is_owner(name, access->user.identity.user) &&
	       !administration_rights(access, txn, name);
}

static uint8_t privacy_of(const struct mail_access *access,
			  struct store_txn *txn, struct slice name)
{
	return inheritance_privacy(access->loop->node->settings, txn, name,
				   is_guest(access, txn, name)
					   ? INHERITANCE_GUEST
					   : INHERITANCE_REQUEST);
}

/* ---- an administrator's commands on the INBOX of a user ---- */

static void user_changed(struct imap_op *base)
{
	struct names_op *op = (struct names_op *)base;
	struct directory_user_add_result added;

	if (op->kind == DIRECTORY_USER_ADD &&
	    !directory_user_add_result(buf_slice(&base->proposal.result),
				       &added))
		container_of(base->ask, struct imap_ask_create, ask)
			->mailbox_id =
			imap_mailbox_id_text(base->ask->arena, added.inbox_id);
	if (op->kind == DIRECTORY_USER_REMOVE)
		container_of(base->ask, struct imap_ask_delete, ask)
			->mailbox_id = op->found.id;
	administration_log(base->access, op->kind, op->found.name,
			   op->target.name);
	node_run_intents(base->access->loop->node);
	imap_op_end(base, ERR_NONE);
}

/* On a worker. */
static void user_rename_work(struct imap_op *base)
{
	struct names_op *op = (struct names_op *)base;

	op->encode_err = user_rename_encode(
		replica_env(node_directory(base->access->loop->node)),
		&op->user_rename, base->access->user.ns.default_domain,
		&base->proposal.body);
}

static void user_rename_propose(struct imap_op *base)
{
	struct names_op *op = (struct names_op *)base;

	names_propose(op, op->encode_err);
}

/* False: the command is about a mailbox. Otherwise it ends `*txnp`. */
static bool change_user(struct names_op *op, struct store_txn **txnp)
{
	struct imap_op *base = &op->op;
	struct administration_command out = { base->access, *txnp, base->ask,
					      NULL, 0 };
	enum err err;

	if (!administration_manages(base->access, *txnp, op->found.name) ||
	    (base->ask->kind == IMAP_ASK_RENAME && !is_inbox(op->target.name)))
		return false;
	out.body = imap_op_body(base);
	if (base->ask->kind == IMAP_ASK_CREATE)
		err = administration_add_user(&out, op->found.name);
	else if (base->ask->kind == IMAP_ASK_DELETE)
		err = administration_remove_user(&out, op->found.name);
	else
		err = administration_rename_user(&out, op->found.name,
						 op->target.name,
						 &op->user_rename);
	op->kind = out.kind;
	if (out.kind != DIRECTORY_CREATE)
		op->applied = user_changed;
	if (!imap_op_read_end(base, txnp))
		return true;
	if (!err && op->kind == DIRECTORY_USER_RENAME)
		imap_op_on_pool(base, user_rename_work, user_rename_propose);
	else
		names_propose(op, err);
	return true;
}

/* ---- CREATE ---- */

static void create_encode(struct imap_op *base)
{
	struct names_op *op = (struct names_op *)base;
	const struct imap_ask_create *ask =
		container_of(base->ask, struct imap_ask_create, ask);
	struct directory_create command = { 0 };
	struct store_txn *txn;
	enum err err;

	if (!imap_op_read(base, node_directory(base->access->loop->node), &txn))
		return;
	err = find_new_name(op, txn, ask->name, &op->found);
	if (!err && ask->special_use &&
	    is_guest(base->access, txn, op->found.name))
		err = ERR_CANNOT;
	if (!err)
		command.privacy = privacy_of(base->access, txn, op->found.name);
	if ((!err && change_user(op, &txn)) || !imap_op_read_end(base, &txn))
		return;
	command.name = op->found.name;
	command.special_use = (uint8_t)ask->special_use;
	if (!err)
		err = directory_create_encode(&command, imap_op_body(base));
	names_propose(op, err);
}

static void create_applied(struct imap_op *base)
{
	struct imap_ask_create *ask =
		container_of(base->ask, struct imap_ask_create, ask);
	struct directory_create_result result;
	enum err err = command_payload_err(directory_create_result(
		buf_slice(&base->proposal.result), &result));

	if (!err)
		ask->mailbox_id =
			imap_mailbox_id_text(ask->ask.arena, result.id);
	imap_op_end(base, err);
}

void op_create_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	names_begin(handle, ask, DIRECTORY_CREATE, create_encode,
		    create_applied);
}

/* ---- DELETE ---- */

/*
 * Does anything stand below a name that has no record of its own? Only who may
 * look up what is above it learns that.
 */
static enum err absent(struct mail_access *access, struct store_txn *txn,
		       const struct imap_found *found)
{
	bool above =
		found->name.len && !found->exists &&
		(imap_parent_rights(access, txn, found->name) & RIGHT_LOOKUP) &&
		directory_has_children(txn, found->name);

	return above ? ERR_HASCHILDREN : ERR_NOTFOUND;
}

static void delete_encode(struct imap_op *base)
{
	struct names_op *op = (struct names_op *)base;
	const struct imap_ask_delete *ask =
		container_of(base->ask, struct imap_ask_delete, ask);
	struct directory_delete command = {
		.keep_ms = base->access->loop->node->settings->keep_deleted_ms,
	};
	struct store_txn *txn;
	enum err err;

	if (!imap_op_read(base, node_directory(base->access->loop->node), &txn))
		return;
	err = imap_find(base->access, txn, ask->name, ask->ask.arena,
			&op->found);
	if (!err && change_user(op, &txn))
		return;
	if (err == ERR_NOTFOUND)
		err = absent(base->access, txn, &op->found);
	else if (!err && is_inbox(op->found.name))
		err = ERR_CANNOT; /* INBOX (RFC 9051 section 6.3.5) */
	else if (!err)
		err = imap_found_needs(&op->found, RIGHT_DELETE_MAILBOX);
	if (!imap_op_read_end(base, &txn))
		return;
	command.name = op->found.name;
	command.id = op->found.id;
	if (!err)
		err = directory_delete_encode(&command, imap_op_body(base));
	names_propose(op, err);
}

static void delete_applied(struct imap_op *base)
{
	struct names_op *op = (struct names_op *)base;

	container_of(base->ask, struct imap_ask_delete, ask)->mailbox_id =
		op->found.id;
	node_run_intents(base->access->loop->node);
	imap_op_end(base, ERR_NONE);
}

void op_delete_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	names_begin(handle, ask, DIRECTORY_DELETE, delete_encode,
		    delete_applied);
}

/* ---- RENAME ---- */

/* The owner of the new tree could read subfolders that were not shared. */
static enum err may_take_subfolders(struct names_op *op, struct store_txn *txn)
{
	const struct access access = administration_access(op->op.access, txn);
	struct slice from = op->found.name;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	bool allowed = true;

	if (slice_eq(names_root(from), names_root(op->target.name)) ||
	    !is_guest(op->op.access, txn, from) || is_inbox(from))
		return ERR_NONE;
	directory_mailbox_walk(
		&walk, txn,
		slice_str(arena_printf(op->op.ask->arena, "%.*s.",
				       SLICE_FMT(from))),
		SLICE_NONE);
	/* RENAME itself refuses a larger tree. */
	for (unsigned i = 0; allowed && i < DIRECTORY_TREE_MAX &&
			     directory_mailbox_next(&walk, &mailbox);
	     i++)
		allowed = (access_rights(&access, &mailbox) &
			   RIGHT_DELETE_MAILBOX) != 0;
	directory_walk_end(&walk);
	if (allowed)
		return ERR_NONE;
	op->op.ask->why = "moving a folder to another owner needs the right x "
			  "on all its subfolders";
	return ERR_DENIED;
}

/* RFC 4314 section 4: "x" on the old name, "k" above the new one. */
static enum err rename_check(struct names_op *op, struct store_txn *txn)
{
	struct mail_access *access = op->op.access;
	const struct imap_ask_rename *ask =
		container_of(op->op.ask, struct imap_ask_rename, ask);
	enum err err =
		imap_find(access, txn, ask->from, ask->ask.arena, &op->found);

	if (err == ERR_NOTFOUND &&
	    absent(access, txn, &op->found) == ERR_HASCHILDREN)
		err = imap_parent_rights(access, txn, op->found.name) &
				      RIGHT_DELETE_MAILBOX
			      ? ERR_NONE
			      : ERR_DENIED;
	else if (!err)
		err = imap_found_needs(&op->found, RIGHT_DELETE_MAILBOX);
	if (!err)
		err = find_new_name(op, txn, ask->to, &op->target);
	return err ? err : may_take_subfolders(op, txn);
}

static void rename_applied(struct imap_op *base)
{
	node_run_intents(base->access->loop->node);
	imap_op_end(base, ERR_NONE);
}

static void rename_encode(struct imap_op *base)
{
	struct names_op *op = (struct names_op *)base;
	struct directory_rename command = { 0 };
	struct store_txn *txn;
	enum err err;

	if (!imap_op_read(base, node_directory(base->access->loop->node), &txn))
		return;
	op->kind = DIRECTORY_RENAME;
	op->applied = rename_applied;
	err = rename_check(op, txn);
	if (!err)
		command.privacy =
			privacy_of(base->access, txn, op->target.name);
	if ((!err && change_user(op, &txn)) || !imap_op_read_end(base, &txn))
		return;
	command.from = op->found.name;
	command.to = op->target.name;
	command.id = op->found.id;
	if (!err)
		err = directory_rename_encode(&command, imap_op_body(base));
	names_propose(op, err);
}

void op_rename_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	names_begin(handle, ask, DIRECTORY_RENAME, rename_encode,
		    rename_applied);
}

/* ---- SUBSCRIBE ---- */

static void subscribe_encode(struct imap_op *base)
{
	struct names_op *op = (struct names_op *)base;
	const struct imap_ask_subscribe *ask =
		container_of(base->ask, struct imap_ask_subscribe, ask);
	struct directory_subscribe command = {
		.user = buf_slice(&base->access->user.name),
		.subscribed = ask->subscribe,
	};
	struct store_txn *txn;
	enum err err;

	if (!imap_op_read(base, node_directory(base->access->loop->node), &txn))
		return;
	err = imap_find(base->access, txn, ask->name, ask->ask.arena,
			&op->found);
	if (!err)
		err = imap_found_needs(&op->found, RIGHT_LOOKUP);
	else if (op->found.name.len &&
		 foreign_is_listed(base->access, txn, op->found.name))
		err = ERR_NONE;
	if (!imap_op_read_end(base, &txn))
		return;
	/* A name that is gone may be unsubscribed. */
	if (err == ERR_NOTFOUND && !ask->subscribe && op->found.name.len)
		err = ERR_NONE;
	command.name = op->found.name;
	if (!err)
		err = directory_subscribe_encode(&command, imap_op_body(base));
	names_propose(op, err);
}

void op_subscribe_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	names_begin(handle, ask, DIRECTORY_SUBSCRIBE, subscribe_encode, NULL);
}

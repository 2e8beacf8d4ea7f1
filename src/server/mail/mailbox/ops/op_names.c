/*
 * CREATE, DELETE, RENAME, SUBSCRIBE: one entry of the directory each
 * (architecture.md 7). A RENAME into another mail group begins a move instead.
 *
 * A command names the id whose rights were checked; if another mailbox has
 * the name by the time it is applied (ERR_STALE), the op starts again.
 */
#include "cluster/access/domain_bounds.h"
#include "cluster/access/user_rename.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "cluster/directory/migration/way_back.h"
#include "node/core/account_bounds.h"
#include "node/settings/inheritance.h"
#include "node/flow/folder_move_wait.h"
#include "node/flow/user_removal.h"
#include "server/mail/mailbox/administration.h"
#include "server/mail/mailbox/foreign_names.h"
#include "server/mail/mailbox/imap_op.h"
#include "node/core/node.h"
#include "node/flow/flow_directory.h"
#include "node/settings/user_names.h"
#include "server/mail/mailbox/mail_log.h"
#include "server/mail/mailbox/ops/rename_trees.h"
#include "server/mail/query/query_usage.h"

/* Tries before somebody who renames all the time gets the better of us. */
#define STALE_TRIES 8

struct names_op {
	struct imap_op op;
	struct imap_found found;
	struct imap_found target; /* RENAME: the new name */
	struct permit permit;     /* by which the command is proposed */
	enum action action;
	struct directory_user_rename user_rename;
	struct directory_rename rename;
	struct rename_trees trees;
	struct folder_move_wait move;
	bool is_held; /* DELETE: the hold must have room for the mail */
	struct usage_sum hold;
	unsigned tries;
	uint16_t kind;
};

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
			"bytes, there would be more than %d folders, or an ACL "
			"has no room for the new owner",
			NAMES_MAILBOX_MAX, DIRECTORY_TREE_MAX);
	return arena_printf(arena, "a user can have at most %d folders",
			    DIRECTORY_TREE_MAX);
}

static bool parent_allows(struct mail_access *access, struct store_txn *txn,
			  struct slice name, enum action action)
{
	const struct permit permit = imap_parent_permit(access, txn, name);

	return permit_allows(&permit, action);
}

static void propose_by(struct names_op *op, struct permit permit,
		       enum action action)
{
	op->permit = permit;
	op->action = action;
}

/* Is the user neither the owner of this name nor its administrator? */
static bool is_guest(const struct mail_access *access, struct store_txn *txn,
		     struct slice name)
{
	const struct permit permit =
		permit_for_name(txn, &access->user.actor, name);

	return !permit_allows(&permit, ACTION_ACT_AS_OWNER);
}

/* Would the user create this name beside the INBOX of another? */
static bool is_deputy(const struct mail_access *access, struct store_txn *txn,
		      struct slice name)
{
	return !inheritance_reaches(access->loop->node->settings, txn, name,
				    access->user.actor.name) &&
	       is_guest(access, txn, name);
}

/* A deputy's rights in INBOX count only for creating a folder. */
static struct permit creation_permit(struct mail_access *access,
				     struct store_txn *txn, struct slice name)
{
	struct directory_mailbox inbox;

	if (is_deputy(access, txn, name) &&
	    directory_mailbox_find(txn, names_root(name), &inbox))
		return permit_for_mailbox(txn, &access->user.actor, &inbox);
	return imap_parent_permit(access, txn, name);
}

/*
 * May a mailbox of this internal name be made? A name that the client may not
 * know of answers as if the right were missing above it.
 */
static enum err may_create(struct names_op *op, struct store_txn *txn,
			   const struct imap_found *found, enum err err)
{
	struct mail_access *access = op->op.access;
	struct permit permit;

	if (err == ERR_INVALID || err == ERR_LIMIT)
		return err;
	if (found->exists && permit_allows(&found->permit, ACTION_LIST))
		return ERR_EXISTS;
	if (!found->name.len)
		return ERR_CANNOT; /* the prefix of a namespace */
	if (actor_is_administrator(&access->user.actor) &&
	    names_is_inbox(found->name) &&
	    !administration_manages(access, txn, found->name))
		return ERR_DENIED;
	permit = creation_permit(access, txn, found->name);
	if (!permit_allows(&permit, ACTION_CREATE_BELOW))
		return ERR_DENIED;
	if (is_deputy(access, txn, found->name) &&
	    !inheritance_admits_deputy(access->loop->node->settings, txn,
				       found->name, &op->op.ask->why))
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
	err = may_create(op, txn, found_r, err);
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

static uint8_t privacy_of(const struct mail_access *access,
			  struct store_txn *txn, struct slice name)
{
	/* The whole branch is new, and all of it gets the ACL of INBOX. */
	if (is_deputy(access, txn, name))
		return DIRECTORY_BOUNDED;
	return DIRECTORY_BOUNDED |
	       inheritance_privacy(access->loop->node->settings, name,
				   is_guest(access, txn, name)
					   ? INHERITANCE_GUEST
					   : INHERITANCE_REQUEST);
}

/* ---- an administrator's commands on the INBOX of a user ---- */

static enum err user_rename_work(struct flow *flow)
{
	struct names_op *op = flow->owner;

	return user_rename_encode(
		replica_env(node_directory(flow->node)), &op->user_rename,
		op->op.access->user.ns.default_domain, &flow->proposal.body);
}

static bool is_about_user(const struct names_op *op, struct store_txn *txn)
{
	return administration_manages(op->op.access, txn, op->found.name) &&
	       (op->op.ask->kind != IMAP_ASK_RENAME ||
		names_is_inbox(op->target.name));
}

static enum err plan_user_change(struct flow *flow, struct store_txn *txn)
{
	struct names_op *op = flow->owner;
	struct administration_command out = { op->op.access, txn, op->op.ask,
					      flow_command(flow), 0 };
	enum err err;

	if (out.ask->kind == IMAP_ASK_CREATE)
		err = administration_add_user(&out, op->found.name);
	else if (out.ask->kind == IMAP_ASK_DELETE)
		err = administration_remove_user(&out, op->found.name);
	else
		err = administration_rename_user(&out, op->found.name,
						 op->target.name,
						 &op->user_rename);
	op->kind = out.kind;
	propose_by(
		op,
		permit_for_name(txn, &out.access->user.actor, op->found.name),
		ACTION_MANAGE_ACCOUNT);
	if (!err && op->kind == DIRECTORY_USER_RENAME)
		op->user_rename.no_anyone = rename_trees_user_widens(
			flow->node, txn, &op->user_rename);
	return err;
}

/* ---- CREATE ---- */

static enum err plan_create(struct flow *flow, struct store_txn *txn)
{
	struct names_op *op = flow->owner;
	const struct imap_ask_create *ask =
		container_of(op->op.ask, struct imap_ask_create, ask);
	struct directory_create command = { 0 };
	enum err err = find_new_name(op, txn, ask->name, &op->found);

	if (err)
		return err;
	if (ask->special_use && is_guest(op->op.access, txn, op->found.name))
		return ERR_CANNOT;
	if (is_about_user(op, txn))
		return plan_user_change(flow, txn);
	command.name = op->found.name;
	command.special_use = (uint8_t)ask->special_use;
	command.privacy = privacy_of(op->op.access, txn, op->found.name);
	command.parent = ask->parent;
	op->kind = DIRECTORY_CREATE;
	propose_by(op, creation_permit(op->op.access, txn, command.name),
		   ACTION_CREATE_BELOW);
	return directory_create_encode(&command, flow_command(flow));
}

static enum err report_created(struct names_op *op, struct slice payload)
{
	struct imap_ask_create *ask =
		container_of(op->op.ask, struct imap_ask_create, ask);
	struct directory_user_add_result added = { 0 };
	struct directory_create_result created = { 0 };
	bool is_user = op->kind == DIRECTORY_USER_ADD;
	enum err err = is_user ? directory_user_add_result(payload, &added)
			       : directory_create_result(payload, &created);

	ask->mailbox_id = imap_mailbox_id_text(
		ask->ask.arena, is_user ? added.inbox_id : created.id);
	return command_payload_err(err);
}

/* ---- DELETE ---- */

#define LATE_MAIL_KEEP_MS (24 * 3600000ull) /* at least, to undelete it */

/*
 * Does anything stand below a name that has no record of its own? Only who may
 * look up what is above it learns that.
 */
static enum err absent(struct mail_access *access, struct store_txn *txn,
		       const struct imap_found *found)
{
	bool above = found->name.len && !found->exists &&
		     parent_allows(access, txn, found->name, ACTION_LIST) &&
		     directory_has_children(txn, found->name);

	return above ? ERR_HASCHILDREN : ERR_NOTFOUND;
}

/* Has another mailbox taken the name of the one that the caller means? */
static bool is_another(const struct names_op *op)
{
	return op->op.ask->by_id != 0 && op->op.ask->by_id != op->found.id;
}

static enum err plan_delete(struct flow *flow, struct store_txn *txn)
{
	struct names_op *op = flow->owner;
	struct imap_ask_delete *ask =
		container_of(op->op.ask, struct imap_ask_delete, ask);
	struct directory_delete command = {
		.keep_ms = flow->node->settings->keep_deleted_ms,
	};
	struct buf deleter = { 0 };
	enum err err = imap_find(op->op.access, txn, ask->name, ACTION_KNOW,
				 ask->ask.arena, &op->found);

	if (err)
		return err == ERR_NOTFOUND
			       ? absent(op->op.access, txn, &op->found)
			       : err;
	if (is_about_user(op, txn))
		return plan_user_change(flow, txn);
	if (names_is_inbox(op->found.name))
		return ERR_CANNOT; /* RFC 9051 section 6.3.5 */
	if (is_another(op))
		return ERR_INUSE;
	err = permit_needs(&op->found.permit, ACTION_DELETE);
	if (err)
		return err;
	if (way_back_has_left(txn, op->found.name))
		return ERR_UNAVAILABLE;
	command.name = op->found.name;
	command.id = op->found.id;
	if (ask->was_empty && command.keep_ms < LATE_MAIL_KEEP_MS)
		command.keep_ms = LATE_MAIL_KEEP_MS;
	command.was_empty = ask->was_empty;
	op->kind = DIRECTORY_DELETE;
	op->is_held = legal_hold_is_on(txn, op->found.root);
	propose_by(op, op->found.permit, ACTION_DELETE);
	if (node_has(flow->node, FEATURE_FOLDER_DELETERS))
		mail_log_deleter(op->op.access, &deleter);
	command.deleter = buf_slice(&deleter);
	err = directory_delete_encode(&command, flow_command(flow));
	buf_fini(&deleter);
	return err;
}

/* ---- RENAME ---- */

/*
 * Why a guest with this permit cannot take a folder out of its tree; or NULL.
 * The new owner, or the new domain's administrator, can grant any right on it.
 */
static const char *why_it_stays(const struct names_op *op, struct permit permit)
{
	struct slice to = op->target.name;
	bool changes_hands =
		names_is_personal(to) ||
		!slice_eq(names_domain(op->found.name), names_domain(to));

	if (!permit_allows(&permit, ACTION_DELETE))
		return "moving a folder to another owner needs the right x "
		       "on all its subfolders";
	if (changes_hands && !permit_allows(&permit, ACTION_HAND_OVER))
		return "moving a folder to another owner needs the right r "
		       "on it and on all its subfolders";
	return NULL;
}

/* The owner of the new tree could read folders that were not shared. */
static enum err may_take_folders(struct names_op *op, struct store_txn *txn)
{
	const struct actor *actor = &op->op.access->user.actor;
	struct permit_memo memo = { 0 };
	struct slice from = op->found.name;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	const char *why = NULL;

	if (slice_eq(names_root(from), names_root(op->target.name)) ||
	    !is_guest(op->op.access, txn, from) || names_is_inbox(from))
		return ERR_NONE;
	if (op->found.exists)
		why = why_it_stays(op, op->found.permit);
	directory_mailbox_walk(
		&walk, txn,
		slice_str(arena_printf(op->op.ask->arena, "%.*s.",
				       SLICE_FMT(from))),
		SLICE_NONE);
	/* RENAME itself refuses a larger tree. */
	for (unsigned i = 0; !why && i < DIRECTORY_TREE_MAX &&
			     directory_subtree_next(&walk, &mailbox);
	     i++)
		why = why_it_stays(
			op, permit_memo_get(&memo, txn, actor, &mailbox));
	directory_walk_end(&walk);
	permit_memo_fini(&memo);
	if (!why)
		return ERR_NONE;
	op->op.ask->why = why;
	return ERR_DENIED;
}

/* RFC 4314 section 4: "x" on the old name, "k" above the new one. */
static enum err rename_check(struct names_op *op, struct store_txn *txn)
{
	struct mail_access *access = op->op.access;
	const struct imap_ask_rename *ask =
		container_of(op->op.ask, struct imap_ask_rename, ask);
	enum err err = imap_find(access, txn, ask->from, ACTION_KNOW,
				 ask->ask.arena, &op->found);

	if (err == ERR_NOTFOUND &&
	    absent(access, txn, &op->found) == ERR_HASCHILDREN) {
		op->found.permit =
			imap_parent_permit(access, txn, op->found.name);
		err = ERR_NONE;
	}
	if (!err)
		err = permit_needs(&op->found.permit, ACTION_DELETE);
	if (!err && is_another(op))
		err = ERR_INUSE;
	if (!err)
		err = find_new_name(op, txn, ask->to, &op->target);
	return err ? err : may_take_folders(op, txn);
}

static enum err plan_rename(struct flow *flow, struct store_txn *txn)
{
	struct names_op *op = flow->owner;
	const struct imap_ask_rename *ask =
		container_of(op->op.ask, struct imap_ask_rename, ask);
	enum err err = rename_check(op, txn);

	if (err)
		return err;
	if (is_about_user(op, txn))
		return plan_user_change(flow, txn);
	op->op.ask->why =
		rename_trees_refusal(txn, op->found.name, op->target.name);
	if (op->op.ask->why)
		return ERR_CANNOT;
	op->rename = (struct directory_rename){
		.from = op->found.name,
		.to = op->target.name,
		.id = op->found.id,
		.privacy = privacy_of(op->op.access, txn, op->target.name) |
			   rename_trees_privacy(flow->node, txn, op->found.name,
						op->target.name),
		.parent = ask->parent,
	};
	rename_trees_find(&op->trees, flow->node, txn, op->rename.from,
			  op->rename.to);
	op->kind = DIRECTORY_RENAME;
	propose_by(op, op->found.permit, ACTION_DELETE);
	return directory_rename_encode(&op->rename, flow_command(flow));
}

static bool crosses_groups(const struct names_op *op)
{
	return op->kind == DIRECTORY_RENAME &&
	       op->trees.source != op->trees.target;
}

/* ---- SUBSCRIBE ---- */

static enum err plan_subscribe(struct flow *flow, struct store_txn *txn)
{
	struct names_op *op = flow->owner;
	const struct imap_ask_subscribe *ask =
		container_of(op->op.ask, struct imap_ask_subscribe, ask);
	struct directory_subscribe command = {
		.user = buf_slice(&op->op.access->user.name),
		.subscribed = ask->subscribe,
	};
	enum err err = imap_find(op->op.access, txn, ask->name, ACTION_LIST,
				 ask->ask.arena, &op->found);

	if (err && op->found.name.len &&
	    foreign_is_listed(op->op.access, txn, op->found.name))
		err = ERR_NONE;
	/* A name that is gone may be unsubscribed. */
	if (err == ERR_NOTFOUND && !ask->subscribe && op->found.name.len)
		err = ERR_NONE;
	if (err)
		return err;
	command.name = op->found.name;
	op->kind = DIRECTORY_SUBSCRIBE;
	propose_by(op,
		   permit_for_account(txn, &op->op.access->user.actor,
				      command.user),
		   ACTION_PERSONALIZE);
	return directory_subscribe_encode(&command, flow_command(flow));
}

/* ---- the steps ---- */

/* Each checks the rights, encodes the command and sets op->kind. */
static flow_reader *const planners[] = {
	[IMAP_ASK_CREATE] = plan_create,
	[IMAP_ASK_DELETE] = plan_delete,
	[IMAP_ASK_RENAME] = plan_rename,
	[IMAP_ASK_SUBSCRIBE] = plan_subscribe,
};

enum {
	REFRESH,
	PLAN,
	BOUND,
	QUOTA,
	WEIGH,
	WEIGHED,
	PROPOSE,
	CHECK,
	REPORT,
};

static struct flow_next plan(struct flow *flow)
{
	struct names_op *op = flow->owner;
	struct imap_ask *ask = op->op.ask;
	enum err err = imap_op_read_names(flow, planners[ask->kind]);

	if (!err && op->kind == DIRECTORY_USER_RENAME)
		return imap_op_on_worker(flow, user_rename_work, BOUND);
	return flow_check(flow, err, BOUND);
}

static bool is_unbounded(const struct names_op *op, struct store_txn *txn)
{
	const struct permit cluster =
		permit_for_cluster(txn, &op->op.access->user.actor);

	return permit_allows(&cluster, ACTION_EXCEED_DOMAIN_BOUNDS);
}

static enum err check_domain(struct flow *flow, struct store_txn *txn)
{
	struct names_op *op = flow->owner;
	struct imap_ask *ask = op->op.ask;
	struct slice name =
		ask->kind == IMAP_ASK_RENAME ? op->target.name : op->found.name;
	struct domain_request request = {
		.domain = names_domain(name),
		.users_max = flow->node->settings->domain_users,
	};
	struct directory_mailbox top;
	struct buf why = { 0 };

	if (request.domain.len == 0 || is_unbounded(op, txn) ||
	    directory_mailbox_find(txn, names_root(name), &top))
		return ERR_NONE;
	if (op->kind == DIRECTORY_USER_RENAME)
		request.renamed = op->user_rename.from;
	else
		request.adds_tree = true;
	if (domain_bounds_allow(txn, &request, &why))
		return ERR_NONE;
	ask->why = arena_printf(ask->arena, "%s", buf_cstr(&why));
	buf_fini(&why);
	return ERR_LIMIT;
}

static enum err domain_work(struct flow *flow)
{
	return flow_read(flow, 0, check_domain);
}

static enum err check_deletion(struct flow *flow, struct store_txn *txn)
{
	struct names_op *op = flow->owner;
	struct imap_ask_delete *ask =
		container_of(op->op.ask, struct imap_ask_delete, ask);

	if (ask->was_empty || !domain_has_excess(flow->node->settings, txn,
						 names_domain(op->found.name),
						 DOMAIN_EXCESS_DELETED))
		return ERR_NONE;
	if (is_unbounded(op, txn))
		return ERR_NONE;
	ask->ask.why = DOMAIN_DELETED_REFUSAL;
	return ERR_LIMIT;
}

static struct flow_next bound(struct flow *flow)
{
	const struct names_op *op = flow->owner;
	const struct imap_ask *ask = op->op.ask;

	if (ask->kind == IMAP_ASK_DELETE)
		return flow_check(flow, flow_read(flow, 0, check_deletion),
				  op->is_held ? WEIGH : PROPOSE);
	if (actor_is_administrator(&op->op.access->user.actor) &&
	    (ask->kind == IMAP_ASK_CREATE || ask->kind == IMAP_ASK_RENAME))
		return imap_op_on_worker(flow, domain_work, QUOTA);
	return flow_go(flow, QUOTA);
}

static struct flow_next check_quota(struct flow *flow)
{
	struct names_op *op = flow->owner;

	return rename_trees_await_quota(flow, &op->trees, PROPOSE);
}

static struct flow_next weigh(struct flow *flow)
{
	struct names_op *op = flow->owner;

	return usage_sum_await_hold(flow, &op->hold, op->found.group,
				    op->found.root, op->found.id, WEIGHED);
}

static struct flow_next weighed(struct flow *flow)
{
	const struct names_op *op = flow->owner;
	struct mailgroup_hold hold;

	return flow_check(flow, usage_sum_hold(&op->hold, &hold), PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	struct names_op *op = flow->owner;

	if (crosses_groups(op) && permit_allows(&op->permit, op->action)) {
		const struct directory_move_folders command = {
			.actor = buf_slice(&op->op.access->user.name),
			.rename = op->rename,
		};

		return folder_move_await(flow, &op->move, &command, CHECK);
	}
	return imap_op_propose(flow, &op->permit, op->action, 0, op->kind,
			       ERR_NONE, CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct names_op *op = flow->owner;
	struct imap_ask *ask = op->op.ask;
	enum err err = flow->err;

	if (user_removal_has_more(flow))
		return user_removal_continue(flow, CHECK);
	if (err == ERR_MOVED)
		return flow_await_move(flow, REFRESH);
	/* One of the two trees may just have moved to another group. */
	if (err == ERR_CANNOT && op->trees.source != 0 && op->tries++ == 0)
		return flow_go(flow, REFRESH);
	if (op->kind == DIRECTORY_DELETE || op->kind == DIRECTORY_RENAME)
		mail_log_folder(flow->node, op->op.access->client,
				op->found.name, op->target.name, err);
	if (err == ERR_LIMIT)
		ask->why = tree_bounds_refusal(
			crosses_groups(op) ? buf_slice(&op->move.refusal)
					   : flow_result(flow),
			limit_text(op));
	if (op->kind == DIRECTORY_USER_RENAME)
		ask->why = user_rename_refusal(err);
	flow_forget_move(flow);
	if (err == ERR_STALE && ++op->tries < STALE_TRIES)
		return flow_go(flow, REFRESH);
	return flow_check(flow, err == ERR_STALE ? ERR_INUSE : err, REPORT);
}

static void report_deleted(struct names_op *op, struct slice payload)
{
	struct imap_ask_delete *ask =
		container_of(op->op.ask, struct imap_ask_delete, ask);
	struct directory_delete_result result;

	ask->mailbox_id = op->found.id;
	if (op->kind != DIRECTORY_DELETE ||
	    directory_delete_result(payload, &result))
		return;
	ask->kept.name = op->found.name;
	ask->kept.intent = result.intent;
	ask->kept.group = result.group;
}

static struct flow_next report(struct flow *flow)
{
	struct names_op *op = flow->owner;
	struct imap_ask *ask = op->op.ask;

	if (op->kind == DIRECTORY_USER_ADD ||
	    op->kind == DIRECTORY_USER_REMOVE ||
	    op->kind == DIRECTORY_USER_RENAME)
		administration_log(op->op.access, op->kind, op->found.name,
				   op->target.name);
	if (op->kind != DIRECTORY_CREATE && op->kind != DIRECTORY_SUBSCRIBE)
		node_run_intents(flow->node);
	if (ask->kind == IMAP_ASK_CREATE)
		return flow_end(flow, report_created(op, flow_result(flow)));
	if (ask->kind == IMAP_ASK_DELETE)
		report_deleted(op, flow_result(flow));
	if (op->kind == DIRECTORY_RENAME)
		open_name_follow(op->op.handle, op->found.name,
				 op->target.name);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", flow_refresh, THEN(PLAN) },
	[PLAN] = { "plan the change", plan, THEN(BOUND) },
	[BOUND] = { "check the domain's bounds", bound,
		    THEN(QUOTA, WEIGH, PROPOSE) },
	[QUOTA] = { "check the quota", check_quota, THEN(PROPOSE),
		    IF_MOVED(REFRESH) },
	[WEIGH] = { "read the hold", weigh, THEN(WEIGHED), IF_MOVED(REFRESH) },
	[WEIGHED] = { "check its bound", weighed, THEN(PROPOSE) },
	[PROPOSE] = { "commit it", propose, THEN(CHECK), WAITS_LONG },
	[CHECK] = { "check the result", check, THEN(REFRESH, CHECK, REPORT),
		    TAKES_ERRORS },
	[REPORT] = { "report it", report, THEN_END },
};

static void names_fini(struct imap_op *base)
{
	struct names_op *op = container_of(base, struct names_op, op);

	rename_trees_fini(&op->trees);
	folder_move_wait_fini(&op->move);
	usage_sum_fini(&op->hold);
}

const struct imap_op_type op_names =
	IMAP_OP("a change of folders", steps, struct names_op, names_fini);

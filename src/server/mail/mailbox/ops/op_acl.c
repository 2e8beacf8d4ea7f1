/*
 * GETACL, SETACL, DELETEACL, MYRIGHTS, LISTRIGHTS (RFC 4314).
 *
 * Without "a" a mailbox's list can be neither read nor changed. A user who
 * also lacks "l" is told that the mailbox does not exist (RFC 4314 section 6).
 */
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/migration/way_back.h"
#include "server/accounts/login/login_bind.h"
#include "server/mail/mailbox/administration.h"
#include "server/mail/mailbox/imap_op.h"
#include "node/core/node.h"
#include "node/flow/flow_directory.h"
#include "node/settings/user_names.h"
#include "server/mail/mailbox/mail_log.h"

struct acl_op {
	struct imap_op op;
	struct imap_found found;
	struct acl_edit edit;
	size_t proposed; /* commands of `edit` */
};

static struct slice default_domain(const struct acl_op *op)
{
	return user_names_default_domain(op->op.access->loop->node->settings);
}

static struct slice qualify(const struct acl_op *op, struct store_txn *txn,
			    struct slice typed)
{
	const struct access access = administration_access(op->op.access, txn);

	return access_qualify(&access, op->found.acl, typed, op->op.ask->arena);
}

static enum err find(struct acl_op *op, struct store_txn *txn,
		     struct slice name, enum action action)
{
	return imap_find(op->op.access, txn, name, action, op->op.ask->arena,
			 &op->found);
}

/* ---- GETACL, MYRIGHTS, LISTRIGHTS ---- */

static enum err read_acl(struct flow *flow, struct store_txn *txn)
{
	struct acl_op *op = flow->owner;
	struct imap_ask_get_acl *ask =
		container_of(op->op.ask, struct imap_ask_get_acl, ask);
	enum err err = find(op, txn, ask->name, ACTION_SHARE);
	struct arena *arena = ask->ask.arena;
	struct slice rest = op->found.acl;
	struct acl_entry entry;
	size_t count = 0;

	if (err)
		return err;
	while (acl_next(&rest, &entry))
		count++;
	ask->entries = arena_zalloc(arena, count + 1, sizeof(*ask->entries));
	rest = op->found.acl;
	while (acl_next(&rest, &entry)) {
		struct imap_acl_entry *to = &ask->entries[ask->count++];

		to->identifier = slice_str(
			arena_printf(arena, "%s%.*s", entry.negative ? "-" : "",
				     SLICE_FMT(entry.identifier)));
		to->rights = imap_rights_of(entry.rights);
	}
	return ERR_NONE;
}

/* An owner always has the rights to repair the list; all else is free. */
static enum err read_rights(struct flow *flow, struct store_txn *txn)
{
	struct acl_op *op = flow->owner;
	struct imap_ask_rights *ask =
		container_of(op->op.ask, struct imap_ask_rights, ask);
	enum err err = find(op, txn, ask->name,
			    ask->identifier.len ? ACTION_SHARE : ACTION_KNOW);

	if (err)
		return err;
	ask->rights = imap_rights_shown(&op->found.permit);
	if (ask->identifier.len) {
		struct slice stored = acl_identifier_resolve(
			txn, qualify(op, txn, ask->identifier),
			default_domain(op));
		bool owner = names_is_owner(op->found.name, stored) ||
			     (slice_eq(stored, SLICE_LIT("owner")) &&
			      names_is_personal(op->found.name));

		ask->rights = imap_rights_of(owner ? RIGHTS_OWNER_ALWAYS : 0u);
		ask->optional = imap_rights_of(RIGHTS_ALL) & ~ask->rights;
	}
	return ERR_NONE;
}

enum {
	GET_REFRESH,
	GET_READ,
};

static struct flow_next get_refresh(struct flow *flow)
{
	return imap_op_refresh(flow, GET_READ);
}

static struct flow_next get_read(struct flow *flow)
{
	struct acl_op *op = flow->owner;
	bool whole = op->op.ask->kind == IMAP_ASK_GET_ACL;

	return flow_end(
		flow, imap_op_read_names(flow, whole ? read_acl : read_rights));
}

static const struct flow_step get_steps[] = {
	[GET_REFRESH] = { "refresh the directory", get_refresh,
			  THEN(GET_READ) },
	[GET_READ] = { "read the access list", get_read, THEN_END },
};

const struct imap_op_type op_get_acl =
	IMAP_OP("GETACL", get_steps, struct acl_op, NULL);

const struct imap_op_type op_rights =
	IMAP_OP("MYRIGHTS", get_steps, struct acl_op, NULL);

/* ---- SETACL, DELETEACL ---- */

/* A denial counts too: any entry must follow a rename of its user. */
static bool is_forced(const struct acl_op *op, struct store_txn *txn,
		      const struct directory_set_acl *typed)
{
	const struct mail_access *access = op->op.access;

	return !access->loop->node->settings->share_across_domains &&
	       typed->change != ACL_REMOVE && typed->entry.rights != 0 &&
	       !permit_allows_grantee(txn, &access->user.actor, op->found.acl,
				      typed->entry.identifier);
}

static enum err plan_edit(struct acl_op *op, struct store_txn *txn)
{
	const struct imap_ask_set_acl *ask =
		container_of(op->op.ask, struct imap_ask_set_acl, ask);
	bool negative = slice_has_prefix(ask->identifier, SLICE_LIT("-"));
	struct directory_set_acl typed = {
		.id = op->found.id,
		.entry = {
			.identifier = qualify(
				op, txn, slice_from(ask->identifier, negative)),
			.negative = negative,
			.rights = imap_rights_to(ask->rights),
		},
		.change = ask->change == IMAP_ACL_ADD	 ? ACL_ADD :
			  ask->change == IMAP_ACL_REMOVE ? ACL_REMOVE :
							   ACL_REPLACE,
	};
	struct buf why = { 0 };
	enum err err;

	if (ask->change == IMAP_ACL_DELETE)
		typed.entry.rights = 0;
	if (is_forced(op, txn, &typed)) {
		op->op.ask->why = "only an administrator can share with a "
				  "separate domain";
		return ERR_DENIED;
	}
	err = acl_edit_plan(txn, op->found.acl, &typed, default_domain(op),
			    ask->ask.arena, &op->edit, &why);
	if (err)
		op->op.ask->why = arena_dup(ask->ask.arena, why.data, why.len);
	buf_fini(&why);
	return err;
}

static enum err find_and_plan(struct flow *flow, struct store_txn *txn)
{
	struct acl_op *op = flow->owner;
	const struct imap_ask_set_acl *ask =
		container_of(op->op.ask, struct imap_ask_set_acl, ask);
	enum err err = find(op, txn, ask->name, ACTION_SHARE);

	if (!err && way_back_has_left(txn, op->found.name))
		return ERR_UNAVAILABLE;
	return err ? err : plan_edit(op, txn);
}

enum {
	REFRESH,
	PLAN,
	BIND,
	PROPOSE,
	CHECK,
};

static struct flow_next plan(struct flow *flow)
{
	return flow_check(flow, imap_op_read_names(flow, find_and_plan), BIND);
}

static struct flow_next bind_grantee(struct flow *flow)
{
	const struct acl_op *op = flow->owner;

	return login_bind_grantee(flow, acl_edit_grantee(&op->edit), PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	struct acl_op *op = flow->owner;
	struct directory_set_acl command = op->edit.commands[op->proposed++];
	enum err err;

	command.bounded = true;
	err = directory_set_acl_encode(&command, flow_command(flow));
	if (err && op->proposed == 1)
		return flow_end(flow, err);
	return imap_op_propose(flow, &op->found.permit, ACTION_SHARE, 0,
			       DIRECTORY_SET_ACL, err, CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct acl_op *op = flow->owner;
	enum err err = flow->err;

	mail_log_acl(flow->node, op->op.access->client, op->found.name,
		     &op->edit.commands[op->proposed - 1], SLICE_NONE, err);
	if (err == ERR_LIMIT)
		op->op.ask->why = tree_bounds_refusal(
			flow_result(flow),
			arena_printf(
				op->op.ask->arena,
				"the access list would be longer than %d bytes",
				ACL_MAX));
	if (!err && op->proposed < op->edit.count)
		return flow_go(flow, PROPOSE);
	/* If it is partly done, NO would be untrue. */
	return flow_end(flow, err && op->proposed > 1 ? ERR_TIMEOUT : err);
}

static const struct flow_step set_steps[] = {
	[REFRESH] = { "refresh the directory", flow_refresh, THEN(PLAN) },
	[PLAN] = { "plan the change", plan, THEN(BIND) },
	[BIND] = { "bind the user who gets rights", bind_grantee, THEN(PROPOSE),
		   WAITS_LONG },
	[PROPOSE] = { "commit an entry", propose, THEN(CHECK) },
	[CHECK] = { "check the result", check, THEN(PROPOSE), TAKES_ERRORS },
};

const struct imap_op_type op_set_acl =
	IMAP_OP("SETACL", set_steps, struct acl_op, NULL);

/*
 * GETACL, SETACL, DELETEACL, MYRIGHTS, LISTRIGHTS (RFC 4314).
 *
 * DIRECTORY (read index) -> FIND and rights -> (COMMAND) -> done
 *
 * Without "a" a mailbox's list can be neither read nor changed. A user who
 * also lacks "l" is told that the mailbox does not exist (RFC 4314 section 6).
 */
#include "cluster/directory/acl_lookup.h"
#include "server/mailbox/administration.h"
#include "server/mailbox/imap_op.h"
#include "node/core/node.h"
#include "node/core/user_names.h"

struct acl_op {
	struct imap_op op;
	struct imap_found found;
	struct slice name;       /* as the client gave it */
	struct slice identifier; /* LISTRIGHTS: as it is stored */
	struct acl_edit edit;
	size_t proposed; /* commands of `edit` */
	uint32_t need;   /* right without which the op is refused */
	imap_op_step *found_step;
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

static enum err set_plan(struct acl_op *op, struct store_txn *txn)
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
	err = acl_edit_plan(txn, op->found.acl, &typed, default_domain(op),
			    ask->ask.arena, &op->edit, &why);
	if (err)
		op->op.ask->why = arena_dup(ask->ask.arena, why.data, why.len);
	buf_fini(&why);
	return err;
}

/* Finds what the identifier of the command means. */
static enum err find_identifier(struct acl_op *op, struct store_txn *txn)
{
	struct imap_ask *ask = op->op.ask;
	struct slice typed;

	if (ask->kind == IMAP_ASK_SET_ACL)
		return set_plan(op, txn);
	if (ask->kind != IMAP_ASK_RIGHTS)
		return ERR_NONE;
	typed = container_of(ask, struct imap_ask_rights, ask)->identifier;
	if (typed.len)
		op->identifier = arena_slice(
			ask->arena,
			acl_identifier_resolve(txn, qualify(op, txn, typed),
					       default_domain(op)));
	return ERR_NONE;
}

static void acl_find(struct imap_op *base)
{
	struct acl_op *op = (struct acl_op *)base;
	struct store_txn *txn;
	enum err err;

	if (!imap_op_read(base, node_directory(base->access->loop->node), &txn))
		return;
	err = imap_find(base->access, txn, op->name, base->ask->arena,
			&op->found);
	if (!err)
		err = imap_found_needs(&op->found, op->need);
	if (!err)
		err = find_identifier(op, txn);
	if (!imap_op_read_end(base, &txn))
		return;
	if (err)
		imap_op_end(base, err);
	else
		op->found_step(base);
}

static void acl_begin(struct mail_handle *handle, struct imap_ask *ask,
		      struct slice name, uint32_t need,
		      imap_op_step *found_step)
{
	struct replica *directory = node_directory(handle->access->loop->node);
	struct acl_op *op = imap_op_new(handle, ask, sizeof(*op));

	op->name = name;
	op->need = need;
	op->found_step = found_step;
	if (ask->kind == IMAP_ASK_SET_ACL)
		imap_op_read_index(&op->op, directory, acl_find);
	else
		imap_op_refresh(&op->op, directory, acl_find);
}

/* ---- GETACL ---- */

static void get_answer(struct imap_op *base)
{
	struct acl_op *op = (struct acl_op *)base;
	struct imap_ask_get_acl *ask =
		container_of(base->ask, struct imap_ask_get_acl, ask);
	struct arena *arena = ask->ask.arena;
	struct slice rest = op->found.acl;
	struct acl_entry entry;
	size_t count = 0;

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
	imap_op_end(base, ERR_NONE);
}

void op_get_acl_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	acl_begin(handle, ask,
		  container_of(ask, struct imap_ask_get_acl, ask)->name,
		  RIGHT_ADMIN, get_answer);
}

/* ---- SETACL, DELETEACL ---- */

static void set_propose(struct imap_op *base);

static void set_answered(struct imap_op *base)
{
	struct acl_op *op = (struct acl_op *)base;
	enum err err = base->proposal.err;

	if (err == ERR_LIMIT)
		base->ask->why = arena_printf(
			base->ask->arena,
			"the access list would be longer than %d bytes",
			ACL_MAX);
	if (!err && op->proposed < op->edit.count)
		set_propose(base);
	else if (err && op->proposed > 1) /* partly done: NO would be untrue */
		imap_op_end(base, ERR_TIMEOUT);
	else
		imap_op_end(base, err);
}

static void set_propose(struct imap_op *base)
{
	struct acl_op *op = (struct acl_op *)base;
	enum err err = directory_set_acl_encode(
		&op->edit.commands[op->proposed++], imap_op_body(base));

	if (err)
		imap_op_end(base, err);
	else
		imap_op_propose(base, 0, DIRECTORY_SET_ACL, set_answered);
}

void op_set_acl_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	acl_begin(handle, ask,
		  container_of(ask, struct imap_ask_set_acl, ask)->name,
		  RIGHT_ADMIN, set_propose);
}

/* ---- MYRIGHTS, LISTRIGHTS ---- */

/* An owner always has what he needs to repair the list; all else is free. */
static void rights_answer(struct imap_op *base)
{
	struct acl_op *op = (struct acl_op *)base;
	struct imap_ask_rights *ask =
		container_of(base->ask, struct imap_ask_rights, ask);

	ask->rights = imap_rights_of(op->found.rights);
	if (ask->identifier.len) {
		bool owner = names_is_owner(op->found.name, op->identifier) ||
			     (slice_eq(op->identifier, SLICE_LIT("owner")) &&
			      names_is_personal(op->found.name));

		ask->rights = imap_rights_of(owner ? RIGHTS_OWNER_ALWAYS : 0u);
		ask->optional = imap_rights_of(RIGHTS_ALL) & ~ask->rights;
	}
	imap_op_end(base, ERR_NONE);
}

void op_rights_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	const struct imap_ask_rights *rights =
		container_of(ask, struct imap_ask_rights, ask);

	acl_begin(handle, ask, rights->name,
		  rights->identifier.len ? (uint32_t)RIGHT_ADMIN : 0u,
		  rights_answer);
}

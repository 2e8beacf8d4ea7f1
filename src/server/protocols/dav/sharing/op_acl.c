/*
 * SET_ACL and LEAVE.
 *
 * A whole ACL is replaced by one command. An edit takes a command for each
 * entry, so that edits for different users cannot undo each other.
 */
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "server/protocols/dav/address_owners.h"
#include "server/protocols/dav/schedule_address.h"
#include "server/protocols/dav/sharing/shares.h"
#include "server/mail/mailbox/mail_log.h"

#define TOO_MANY "The ACL has too many entries."

struct acl_op {
	struct dav_op op;
	struct directory_mailbox
		mailbox;   /* its name and ACL are in the arena */
	struct buf acl;    /* the result */
	struct buf edits;  /* struct directory_set_acl */
	size_t done;       /* of those */
	bool keeps_rights; /* LEAVE: through a group, or as anyone */
	struct address_owners owners;
};

static void fini(struct dav_op *op)
{
	struct acl_op *change = (struct acl_op *)op;

	if (op->ask->err == ERR_UNAVAILABLE &&
	    address_owners_are_open(&change->owners))
		op->ask->why = ADDRESS_SOURCE_DOWN;
	buf_fini(&change->acl);
	buf_fini(&change->edits);
	address_owners_fini(&change->owners);
}

static enum err explain(struct dav_op *op, enum err err, const char *why)
{
	return dav_op_refuse(op, err, DAV_REFUSED_NONE, why);
}

static enum err begin(struct acl_op *change, struct store_txn *txn,
		      enum action action)
{
	struct dav_op *op = &change->op;
	enum err err = dav_find(op, txn, &op->ask->place, action, &op->found);

	if (err)
		return err;
	if (!directory_mailbox_find(txn, op->found.name, &change->mailbox))
		return ERR_NOTFOUND;
	change->mailbox.name = op->found.name;
	change->mailbox.acl = arena_slice(op->arena, change->mailbox.acl);
	change->done = 0;
	buf_clear(&change->edits);
	buf_set(&change->acl, change->mailbox.acl);
	return ERR_NONE;
}

static enum err change_result(struct acl_op *change,
			      const struct acl_entry *entry,
			      enum acl_change how)
{
	struct buf acl = { 0 };
	enum err err = acl_set(buf_slice(&change->acl), entry, how, &acl);

	buf_fini(&change->acl);
	change->acl = acl;
	return err ? explain(&change->op, err, TOO_MANY) : err;
}

/* ---- identifiers ---- */

static enum err refuse_identifier(struct dav_op *op)
{
	return dav_op_refuse(op, ERR_INVALID, DAV_REFUSED_PRINCIPAL,
			     "There is no such user or group.");
}

/* The stored spelling. An entry that is in the ACL already may stay. */
static enum err resolve(struct dav_op *op, struct store_txn *txn,
			struct slice acl, struct slice *identifier)
{
	const struct access access = dav_op_access(op, txn);
	struct slice name =
		acl_identifier_resolve(txn, *identifier, access.default_domain);
	struct directory_user user;

	if (!op->node->settings->share_across_domains &&
	    !acl_has_identifier(acl, name) &&
	    !permit_allows_grantee(txn, &op->actor, acl, *identifier))
		return refuse_identifier(op);
	*identifier = arena_slice(op->arena, name);
	if (!acl_check_identifier(name) &&
	    (slice_eq(name, SLICE_LIT("anyone")) ||
	     acl_has_identifier(acl, name) || access_is_group(txn, name) ||
	     directory_user_find(txn, name, &user)))
		return ERR_NONE;
	return refuse_identifier(op);
}

/*
 * A user's name with a domain may be another user's address in an account
 * source. The address wins. To end a share, the name counts if only its user
 * has one.
 */
static bool is_meant_as_name(const struct schedule_scope *scope,
			     const struct access *access, struct slice acl,
			     struct slice identifier, bool grants)
{
	struct directory_user user, owner;

	if (acl_word(identifier).len > 0)
		return true;
	if (!directory_user_resolve(scope->txn, identifier,
				    access->default_domain, &user))
		return false;
	if (slice_eq(identifier, user.name) ||
	    !schedule_needs_source(scope, identifier))
		return true;
	return !grants && acl_has_identifier(acl, user.name) &&
	       !(schedule_find_user(scope, identifier, &owner) &&
		 acl_has_identifier(acl, owner.name));
}

/* `resolve` for what a user has typed, who cannot see into separate domains. */
static enum err resolve_typed(struct acl_op *change, struct store_txn *txn,
			      bool grants, struct slice *identifier)
{
	struct dav_op *op = &change->op;
	struct access access = dav_op_access(op, txn);
	const struct schedule_scope scope = { op->node->settings, txn,
					      access.user, &change->owners };
	struct slice acl = change->mailbox.acl;
	struct directory_user user;
	enum err err;

	if (acl_check_identifier(*identifier))
		return refuse_identifier(op);
	*identifier = access_qualify(&access, acl, *identifier, op->arena);
	if (acl_has_identifier(acl, *identifier))
		return resolve(op, txn, acl, identifier);
	if (!is_meant_as_name(&scope, &access, acl, *identifier, grants)) {
		bool found = schedule_find_user(&scope, *identifier, &user);

		if (address_owners_are_open(&change->owners))
			return ERR_NONE;
		if (found && acl_word(user.name).len == 0)
			*identifier = user.name;
		else if (schedule_needs_source(&scope, *identifier))
			return refuse_identifier(op);
	}
	err = resolve(op, txn, acl, identifier);
	if (err || acl_is_word(*identifier) ||
	    schedule_sees(&scope, *identifier))
		return err;
	return refuse_identifier(op);
}

/* ---- planning ---- */

static enum err build_acl(struct acl_op *change, struct store_txn *txn)
{
	struct dav_op *op = &change->op;
	const struct dav_ask_set_acl *ask = DAV_ASK_OF(op, set_acl);
	struct acl_entry entry;
	enum err err = ERR_NONE;

	buf_clear(&change->acl);
	for (struct slice rest = change->mailbox.acl; acl_next(&rest, &entry);)
		if (slice_eq(entry.identifier, op->found.owner))
			acl_add_entry(&entry, &change->acl);
	for (size_t i = 0; !err && i < ask->count; i++) {
		entry = (struct acl_entry){ ask->acl[i].identifier,
					    ask->acl[i].negative,
					    ask->acl[i].rights & RIGHTS_ALL };
		err = resolve(op, txn, change->mailbox.acl, &entry.identifier);
		if (!err && !slice_eq(entry.identifier, op->found.owner))
			err = change_result(change, &entry, ACL_ADD);
	}
	return err;
}

static enum err add_edit(struct acl_op *change, struct acl_entry entry)
{
	const struct directory_set_acl edit = {
		.id = change->mailbox.id,
		.entry = entry,
		.change = ACL_REPLACE,
	};

	buf_add(&change->edits, &edit, sizeof(edit));
	return change_result(change, &entry, ACL_REPLACE);
}

/* The entries of the old ACL, and the stored spelling of each. */
struct old_entries {
	struct dav_ace *aces;
	struct slice *meant;
	size_t count;
};

/*
 * Denials go last, so that no step grants more than the result does. A user who
 * ends a share does not lift one.
 */
static enum err plan_edit(struct acl_op *change, const struct old_entries *old,
			  struct slice who, uint32_t rights)
{
	int passes = rights != 0 || change->op.caller->admin ? 2 : 1;
	enum err err = ERR_NONE;

	if (rights != 0)
		err = add_edit(change,
			       (struct acl_entry){ who, false, rights });
	for (int denials = 0; denials < passes; denials++) {
		for (size_t i = 0; !err && i < old->count; i++) {
			const struct acl_entry entry = {
				old->aces[i].identifier, old->aces[i].negative,
				0
			};
			bool is_replaced = rights != 0 && !denials &&
					   slice_eq(entry.identifier, who);

			if (entry.negative == denials && !is_replaced &&
			    slice_eq(old->meant[i], who))
				err = add_edit(change, entry);
		}
	}
	return err;
}

static enum err resolve_edits(struct acl_op *change, struct store_txn *txn,
			      struct slice *names)
{
	struct dav_op *op = &change->op;
	const struct dav_ask_set_acl *ask = DAV_ASK_OF(op, set_acl);
	struct slice acl = change->mailbox.acl;

	for (size_t i = 0; i < ask->count; i++) {
		enum err err;

		names[i] = ask->acl[i].identifier;
		err = op->caller->admin ? resolve(op, txn, acl, &names[i])
					: resolve_typed(change, txn,
							ask->acl[i].rights != 0,
							&names[i]);
		if (err)
			return err;
		if (address_owners_are_open(&change->owners))
			continue;
		if (slice_eq(names[i], op->found.owner))
			return explain(op, ERR_INVALID,
				       "the owner always has all rights");
		if (op->ask->place.name.len == 0 && ask->acl[i].rights != 0 &&
		    acl_is_word(names[i]))
			return explain(op, ERR_INVALID,
				       "a delegate must be a user or a group");
	}
	return ERR_NONE;
}

/* Of several edits for one identifier, the last counts. */
static enum err plan_edits(struct flow *flow, struct store_txn *txn)
{
	struct acl_op *change = flow->owner;
	struct dav_op *op = &change->op;
	const struct dav_ask_set_acl *ask = DAV_ASK_OF(op, set_acl);
	struct slice domain = dav_op_access(op, txn).default_domain;
	struct slice *names =
		arena_zalloc(op->arena, ask->count + 1, sizeof(*names));
	enum err err = resolve_edits(change, txn, names);
	struct old_entries old;

	if (address_owners_are_open(&change->owners))
		return err;
	old.aces = dav_aces_of(op->arena, change->mailbox.acl, &old.count);
	old.meant = arena_zalloc(op->arena, old.count + 1, sizeof(*old.meant));
	for (size_t i = 0; i < old.count; i++)
		old.meant[i] = acl_identifier_resolve(
			txn, old.aces[i].identifier, domain);
	for (size_t i = 0; !err && i < ask->count; i++) {
		size_t later = i + 1;

		while (later < ask->count && !slice_eq(names[later], names[i]))
			later++;
		if (later == ask->count)
			err = plan_edit(change, &old, names[i],
					ask->acl[i].rights & RIGHTS_ALL);
	}
	if (err || change->edits.len > 0 || op->partly_done ||
	    !op->caller->admin)
		return err;
	return explain(op, ERR_NOTFOUND,
		       arena_printf(op->arena, "it is not shared with %.*s",
				    SLICE_FMT(ask->acl->identifier)));
}

/* ---- proposing the edits ---- */

enum {
	EDIT,
	EDITED
};

static const struct directory_set_acl *next_edit(const struct acl_op *change)
{
	const struct directory_set_acl *all = (const void *)change->edits.data;

	return change->done < change->edits.len / sizeof(*all)
		       ? &all[change->done]
		       : NULL;
}

static struct flow_next edit(struct flow *flow)
{
	const struct directory_set_acl *next = next_edit(flow->owner);
	struct directory_set_acl command;

	if (!next)
		return flow_end(flow, ERR_NONE);
	command = *next;
	command.bounded = true;
	return flow_propose(
		flow, 0, DIRECTORY_SET_ACL,
		directory_set_acl_encode(&command, flow_command(flow)), EDITED);
}

static struct flow_next edited(struct flow *flow)
{
	struct acl_op *change = flow->owner;
	struct dav_op *op = &change->op;

	mail_log_acl(op->node, dav_op_client(op), op->found.name,
		     next_edit(change), SLICE_NONE, flow->err);
	change->done++;
	if (flow->err == ERR_LIMIT)
		op->ask->why = tree_bounds_refusal(flow_result(flow), TOO_MANY);
	op->partly_done |= !flow->err;
	return flow_check(flow, flow->err, EDIT);
}

static const struct flow_step edit_steps[] = {
	[EDIT] = { "commit", edit, THEN(EDITED) },
	[EDITED] = { "read the result", edited, THEN(EDIT), TAKES_ERRORS },
};

static const struct flow_table edit_table = FLOW_TABLE("DAV ACL", edit_steps);

static struct flow_next commit_edits(struct flow *flow)
{
	return flow_call(flow, &edit_table, FLOW_DONE);
}

/* ---- SET_ACL ---- */

enum {
	START,
	COMMIT_EDITS,
	PLANNED,
	REPLACED
};

static enum err set_acl_look(struct dav_op *op, struct store_txn *txn)
{
	const struct dav_place *place = &op->ask->place;
	bool edits = DAV_ASK_OF(op, set_acl)->edits;
	enum err err = begin((struct acl_op *)op, txn, ACTION_SHARE);

	if (err)
		return err;
	if (!slice_has_suffix(op->found.name, SLICE_LIT("/")))
		return edits ? ERR_NONE : build_acl((struct acl_op *)op, txn);
	/* The inbox has the same record, and sharing it must not delegate. */
	if (!edits || place->kind != DAV_CALENDAR || place->name.len > 0)
		return ERR_DENIED;
	return ERR_NONE;
}

static struct flow_next start(struct flow *flow)
{
	struct acl_op *change = flow->owner;
	const struct directory_acl_put command = { change->mailbox.id,
						   buf_slice(&change->acl),
						   .bounded = true };

	if (DAV_ASK_OF(&change->op, set_acl)->edits)
		return dav_op_read_on_worker(&change->op, plan_edits, PLANNED);
	return flow_propose(
		flow, 0, DIRECTORY_ACL_PUT,
		directory_acl_put_encode(&command, flow_command(flow)),
		REPLACED);
}

static struct flow_next planned(struct flow *flow)
{
	struct acl_op *change = flow->owner;

	if (address_owners_are_open(&change->owners))
		return address_owners_ask(&change->owners, flow, START);
	return flow_go(flow, COMMIT_EDITS);
}

static struct flow_next replaced(struct flow *flow)
{
	const struct acl_op *change = flow->owner;
	const struct dav_op *op = &change->op;

	mail_log_acl(op->node, dav_op_client(op), op->found.name, NULL,
		     buf_slice(&change->acl), flow->err);
	return flow_end(flow, flow->err);
}

static const struct flow_step set_steps[] = {
	[START] = { "replace the ACL, or plan edits", start,
		    THEN(PLANNED, REPLACED) },
	[PLANNED] = { "ask the account sources", planned,
		      THEN(START, COMMIT_EDITS) },
	[COMMIT_EDITS] = { "edit the ACL", commit_edits, THEN_END },
	[REPLACED] = { "read the result", replaced, THEN_END, TAKES_ERRORS },
};

static const struct flow_table set_table = FLOW_TABLE("DAV ACL", set_steps);

const struct dav_op_kind dav_op_set_acl = {
	.size = sizeof(struct acl_op),
	.look = set_acl_look,
	.table = &set_table,
	.fini = fini,
};

/* ---- LEAVE ---- */

static enum err leave_look(struct dav_op *op, struct store_txn *txn)
{
	struct acl_op *change = (struct acl_op *)op;
	struct access access = dav_op_access(op, txn);
	enum err err = begin(change, txn, ACTION_LIST);
	struct directory_mailbox after = change->mailbox;
	struct permit left;
	struct acl_entry entry;

	if (!err && op->found.is_own)
		err = explain(op, ERR_INVALID,
			      "An owner cannot leave a share.");
	if (err || DAV_ASK_OF(op, leave)->returns)
		return err;
	for (struct slice rest = after.acl; !err && acl_next(&rest, &entry);) {
		entry.rights = 0;
		if (shares_is_by_name(&access, &after, &entry))
			err = add_edit(change, entry);
	}
	after.acl = buf_slice(&change->acl);
	left = permit_for_mailbox(txn, &op->actor, &after);
	change->keeps_rights = permit_allows(&left, ACTION_READ);
	return err;
}

/* The mark has no effect until the edits are made, so it comes first. */
static struct flow_next mark(struct flow *flow)
{
	struct acl_op *change = flow->owner;
	const struct annotation_change left = {
		.is_private = true,
		.removes = !change->keeps_rights,
		.name = SHARE_LEFT,
		.value = SLICE_LIT("1"),
	};

	return shares_annotate(&change->op, &left, COMMIT_EDITS);
}

static const struct flow_step leave_steps[] = {
	[START] = { "mark the collection", mark, THEN(COMMIT_EDITS) },
	[COMMIT_EDITS] = { "give up the rights", commit_edits, THEN_END },
};

static const struct flow_table leave_table =
	FLOW_TABLE("leaving a share", leave_steps);

const struct dav_op_kind dav_op_leave = {
	.size = sizeof(struct acl_op),
	.look = leave_look,
	.table = &leave_table,
	.fini = fini,
};

/*
 * DELEGATES. The delegates of a user are the ACL of the calendar home set.
 */
#include <stdlib.h>

#include "base/compare.h"
#include "server/protocols/dav/sharing/shares.h"

static void list_delegates(struct dav_op *op, struct store_txn *txn)
{
	struct dav_ask_delegates *ask = DAV_ASK_OF(op, delegates);
	struct directory_mailbox home;
	struct dav_ace *aces;
	size_t count;

	if (!directory_mailbox_find(txn, op->found.name, &home))
		return;
	ask->delegates = aces = dav_aces_of(op->arena, home.acl, &count);
	for (size_t i = 0; i < count; i++)
		if (!aces[i].negative && (aces[i].rights & DAV_RIGHT_READ) &&
		    !slice_eq(aces[i].identifier, op->found.owner))
			aces[ask->delegate_count++] = aces[i];
}

static void list_owners(struct dav_op *op, struct store_txn *txn,
			struct slice *names, size_t count)
{
	struct dav_ask_delegates *ask = DAV_ASK_OF(op, delegates);
	struct dav_ace *aces = arena_zalloc(op->arena, count, sizeof(*aces));
	const struct actor user =
		actor_user(txn, op->actor.site, op->found.owner,
			   op->found.owner_id, PROOF_NONE);
	struct buf owner = { 0 };

	ask->owners = aces;
	qsort(names, count, sizeof(*names), compare_slices);
	for (size_t i = 0; i < count; i++) {
		struct dav_ace *ace = &aces[ask->owner_count];
		struct directory_mailbox home;
		struct permit permit;

		if (!slice_has_suffix(names[i], SLICE_LIT("/")) ||
		    slice_eq(names[i], op->found.name) ||
		    (i > 0 && slice_eq(names[i], names[i - 1])) ||
		    !directory_mailbox_find(txn, names[i], &home) ||
		    !directory_is_live(&home))
			continue;
		permit = permit_as_delegate(txn, &user, &home);
		ace->rights = permit_shown_rights(&permit);
		buf_clear(&owner);
		if (!permit_allows(&permit, ACTION_READ) ||
		    !names_add_owner(home.name, &owner))
			continue;
		ace->identifier = arena_slice(op->arena, buf_slice(&owner));
		ask->owner_count++;
	}
	buf_fini(&owner);
}

static enum err read_both(struct flow *flow, struct store_txn *txn)
{
	struct dav_op *op = flow->owner;
	struct buf names = { 0 };

	list_delegates(op, txn);
	shares_list(op, txn, &names);
	if (names.len > 0)
		list_owners(op, txn, (void *)names.data,
			    names.len / sizeof(struct slice));
	buf_fini(&names);
	return ERR_NONE;
}

static struct flow_next list(struct flow *flow)
{
	return dav_op_read_on_worker(flow->owner, read_both, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "list the delegates", list, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("PROPFIND", steps);

static enum err look(struct dav_op *op, struct store_txn *txn unused_arg)
{
	return op->found.is_own ? ERR_NONE : ERR_DENIED;
}

const struct dav_op_kind dav_op_delegates = {
	.size = sizeof(struct dav_op),
	.look = look,
	.table = &table,
};

/*
 * Finds shares and delegations in the directory (shares.h).
 */
#include "server/protocols/dav/sharing/shares.h"

#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/migration/backends.h"

bool shares_is_by_name(const struct access *access,
		       const struct directory_mailbox *mailbox,
		       const struct acl_entry *entry)
{
	return !entry->negative &&
	       access_match(access, mailbox, entry) == ACCESS_BY_NAME;
}

bool shares_is_left(const struct dav_op *op, struct store_txn *txn,
		    const struct directory_mailbox *mailbox)
{
	struct access access = dav_op_access(op, txn);
	struct slice acl = mailbox->acl;
	struct acl_entry entry;
	struct slice value;

	if (op->caller->admin ||
	    !annotation_find(txn, mailbox->id, op->caller->user_id, SHARE_LEFT,
			     &value))
		return false;
	while (acl_next(&acl, &entry))
		if (shares_is_by_name(&access, mailbox, &entry))
			return false;
	return true;
}

/* ---- the list ---- */

/* The collections of a user who was sent back to a backend are not served. */
static bool owner_is_local(struct store_txn *txn, struct slice name)
{
	struct directory_backend backend;
	struct buf owner = { 0 };
	bool is_local = names_add_owner(name, &owner) &&
			directory_user_home(txn, buf_slice(&owner), &backend) ==
				DIRECTORY_HOME_LOCAL;

	buf_fini(&owner);
	return is_local;
}

static void list_shared_with(struct dav_op *op, struct store_txn *txn,
			     const struct identity *who, struct buf *names)
{
	enum names_collection kind = names_collection_of(op->found.name);
	struct directory_shared_walk walk;
	struct slice name;

	directory_shared_walk(&walk, txn, who, 0);
	while (directory_shared_next(&walk, &name))
		if (names_collection_of(name) == kind &&
		    owner_is_local(txn, name))
			buf_add(names, &name, sizeof(name));
	directory_shared_walk_end(&walk);
}

/* With the user in any spelling, with the user's groups, or with anyone. */
void shares_list(struct dav_op *op, struct store_txn *txn, struct buf *names)
{
	struct access access = dav_op_access(op, txn);
	struct slice others[IDENTITY_GROUPS_MAX];
	struct identity who = { .user = access.user, .groups = others };
	struct buf groups = { 0 };
	struct slice rest;

	who.group_count = acl_other_spellings(
		txn, who.user, access.default_domain, op->arena, others);
	access_add_group_identifiers(&access, &groups);
	for (rest = buf_slice(&groups);; who.group_count = 0) {
		for (; rest.len > 0 && who.group_count < IDENTITY_GROUPS_MAX;
		     who.group_count++)
			others[who.group_count] = slice_cut(&rest, 0);
		list_shared_with(op, txn, &who, names);
		if (rest.len == 0)
			break;
	}
	buf_fini(&groups);
}

/* ---- writing ---- */

struct flow_next shares_annotate(struct dav_op *op,
				 const struct annotation_change *change,
				 unsigned next)
{
	struct directory_annotate command = {
		.mailbox = op->found.target.mailbox,
	};
	struct buf changes = { 0 };
	enum err err = annotation_change_add(change, &changes);

	if (change->is_private) {
		command.user = op->caller->user;
		command.user_id = op->caller->user_id;
	}
	command.changes = buf_slice(&changes);
	if (!err)
		err = directory_annotate_encode(&command,
						flow_command(&op->flow));
	buf_fini(&changes);
	return flow_propose(&op->flow, 0, DIRECTORY_ANNOTATE, err, next);
}

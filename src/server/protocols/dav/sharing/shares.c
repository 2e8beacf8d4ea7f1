/*
 * Finds shares and delegations in the directory (shares.h).
 */
#include "server/protocols/dav/sharing/shares.h"

#include "cluster/directory/migration/backends.h"
#include "server/mail/mailbox/mail_find.h"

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

struct share_list {
	enum names_collection kind;
	struct buf *names;
};

static bool add_share(void *arg, const struct access *access, struct slice name)
{
	const struct share_list *list = arg;

	if (names_collection_of(name) == list->kind &&
	    owner_is_local(access->txn, name))
		buf_add(list->names, &name, sizeof(name));
	return true;
}

void shares_list(struct dav_op *op, struct store_txn *txn, struct buf *names)
{
	struct share_list list = { names_collection_of(op->found.name), names };
	struct access access = dav_op_access(op, txn);

	mail_find_shares(op->node, &access, op->arena, add_share, &list);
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

/*
 * The owner of a deleted mailbox (deleted_owner.h).
 */
#include "server/admin/deleted/deleted_owner.h"

#include "cluster/mailgroup/mailgroup_row.h"
#include "server/admin/admin_list.h"

/* The id of the user to whose quota it counted; 0: unknown. */
static uint64_t root_of(const struct node *node, struct directory_intent intent,
			bool *empty_r)
{
	struct replica *replica = node_replica(node, intent.group);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	struct mailgroup_mailbox row = { 0 };
	struct store_txn *txn;
	uint64_t id;

	*empty_r = false;
	if (!env || !replica_is_whole(replica) || store_read_begin(env, &txn))
		return 0;
	while (row.root == 0 && directory_intent_next_id(&intent, &id))
		(void)mailgroup_mailbox_get(txn, id, &row);
	*empty_r = row.exists == 0 && !store_txn_error(txn);
	store_end(&txn);
	return row.root;
}

enum undo_ownership deleted_ownership(const struct node *node,
				      struct store_txn *directory,
				      const struct directory_intent *intent)
{
	enum undo_ownership ownership = UNDO_OWNED;
	struct directory_user user = { 0 };
	struct buf name = { 0 };
	uint64_t root;
	bool empty;

	if (names_add_owner(intent->name, &name) &&
	    directory_user_find(directory, buf_slice(&name), &user))
		ownership = undo_ownership_of(directory, intent, &user);
	buf_fini(&name);
	if (ownership == UNDO_OWNED || ownership == UNDO_NOT_OWNED)
		return ownership;
	root = root_of(node, *intent, &empty);
	if (root != 0)
		return root == user.id ? UNDO_OWNED : UNDO_NOT_OWNED;
	return empty && ownership == UNDO_PROBABLY_OWNED ? UNDO_OWNED
							 : ownership;
}

bool deleted_owner_is_gone(const struct node *node, struct store_txn *directory,
			   const struct directory_intent *intent)
{
	struct directory_user user;
	struct buf name = { 0 };
	bool is_gone =
		names_add_owner(intent->name, &name) &&
		(!directory_user_find(directory, buf_slice(&name), &user) ||
		 deleted_ownership(node, directory, intent) <
			 UNDO_PROBABLY_OWNED);

	buf_fini(&name);
	return is_gone;
}

bool deleted_is_for_caller(const struct admin_call *call,
			   struct store_txn *directory,
			   const struct directory_intent *intent)
{
	const struct admin_caller *caller = &call->caller;
	struct buf owner = { 0 };
	struct permit permit;
	bool may_reach;

	if (admin_within(call).len == 0)
		return true;
	if (!names_add_owner(intent->name, &owner)) {
		permit = permit_for_name(directory, &caller->actor,
					 intent->name);
		return permit_allows(&permit, caller->action);
	}
	may_reach = admin_may_reach(caller, directory, buf_slice(&owner));
	buf_fini(&owner);
	return may_reach &&
	       (!deleted_owner_is_gone(call->node, directory, intent) ||
		(undo_user_is_kept(directory, intent->root) &&
		 !undo_keeps_privileges(directory, intent->id)));
}

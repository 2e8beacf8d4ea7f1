/*
 * The rules of login_actor.h.
 */
#include "server/accounts/login/login_actor.h"

#include "cluster/directory/members/roles.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_request.h"

#define ACTOR_SEPARATOR '*' /* as in Dovecot's auth_master_user_separator */

struct login_names login_names_split(struct login_request *request,
				     struct store_txn *txn, struct slice typed)
{
	struct directory_user user;
	size_t after = typed.len;

	while (after > 0 && typed.data[after - 1] != ACTOR_SEPARATOR)
		after--;
	if (after <= 1 || after == typed.len ||
	    login_find_user(request->flow.node, txn, typed, &user))
		return (struct login_names){
			.actor = login_current_name(request, txn, typed),
		};
	return (struct login_names){
		.actor = login_current_name(request, txn,
					    slice_from(typed, after)),
		.target = login_current_name(request, txn,
					     slice_first(typed, after - 1)),
	};
}

static struct actor actor_named(const struct node *node, struct store_txn *txn,
				struct slice name, enum actor_proof proof)
{
	struct directory_user row;
	uint64_t id = directory_user_find(txn, name, &row) ? row.id : 0;

	return actor_user(txn, user_names_site(node->settings), name, id,
			  proof);
}

bool login_may(const struct node *node, struct store_txn *txn,
	       struct slice user, enum actor_proof proof, enum action action)
{
	struct actor actor = actor_named(node, txn, user, proof);
	struct permit permit = permit_for_cluster(txn, &actor);

	return permit_allows(&permit, action);
}

bool login_may_for(const struct node *node, struct store_txn *txn,
		   struct slice actor, enum action action, struct slice target)
{
	struct actor acting = actor_named(node, txn, actor, PROOF_LOGIN);
	struct permit permit = permit_for_account(txn, &acting, target);

	return permit_allows(&permit, action);
}

bool login_node_is_open(const struct node *node, struct store_txn *txn)
{
	return roles_admit_users(txn, node->identity.node);
}

/*
 * The rules of login_actor.h.
 */
#include "server/accounts/login/login_actor.h"

#include "cluster/access/access.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/members/roles.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_request.h"

#define ACTOR_SEPARATOR '*' /* as in Dovecot's auth_master_user_separator */

struct login_names login_names_split(const struct node *node,
				     struct store_txn *txn, struct slice typed)
{
	struct directory_user user;
	size_t after = typed.len;

	while (after > 0 && typed.data[after - 1] != ACTOR_SEPARATOR)
		after--;
	if (after <= 1 || after == typed.len ||
	    login_find_user(node, txn, typed, &user))
		return (struct login_names){ .actor = typed };
	return (struct login_names){
		.actor = slice_from(typed, after),
		.target = slice_first(typed, after - 1),
	};
}

bool login_is_privileged(struct store_txn *txn, struct slice user)
{
	struct directory_account account;

	directory_account_get(txn, user, &account);
	return account.proxy || account.admin;
}

bool login_may_act_for(const struct node *node, struct store_txn *txn,
		       struct slice actor, struct slice target)
{
	const struct access access = {
		txn, actor, user_names_default_domain(node->settings)
	};
	struct directory_account acting;
	struct directory_user user;

	directory_account_get(txn, actor, &acting);
	/* A proxy passes on the user's own login. */
	if (directory_user_find(txn, target, &user) && user.no_login)
		acting.proxy = false;
	return (acting.proxy && !access_is_administrator(txn, target)) ||
	       access_manages_user(&access, target);
}

bool login_node_is_open(const struct node *node, struct store_txn *txn)
{
	return roles_admit_users(txn, node->identity.node);
}

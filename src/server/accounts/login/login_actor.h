/*
 * Logins for other users, and who may log in at this node.
 *
 * The *actor* is the user whose password is checked, and the *target* the user
 * whose mail is served. They differ only if the actor is a proxy or an
 * administrator (struct directory_account). `txn` is a read transaction of the
 * directory. Any thread.
 */
#ifndef SERVER_LOGIN_ACTOR_H
#define SERVER_LOGIN_ACTOR_H

#include <stdbool.h>

#include "base/slice.h"
#include "cluster/access/permit.h"
#include "store/tables/env.h"

struct login_request;
struct node;

struct login_names {
	struct slice actor;
	struct slice target; /* empty: the actor */
};

/*
 * Reads "target*actor". A name without '*', and the name of an existing user,
 * is an actor alone. The result borrows from `typed` or the request, and has
 * the present names of renamed domains.
 */
struct login_names login_names_split(struct login_request *request,
				     struct store_txn *txn, struct slice typed);

/* The names below are in the stored spelling. */

/* May a login of the user do this, which concerns no single account? */
must_use bool login_may(const struct node *node, struct store_txn *txn,
			struct slice user, enum actor_proof proof,
			enum action action);

/* May `actor` do this to `target`? No application password gets this far. */
must_use bool login_may_for(const struct node *node, struct store_txn *txn,
			    struct slice actor, enum action action,
			    struct slice target);

/* Does this node admit users who are neither proxies nor administrators? */
bool login_node_is_open(const struct node *node, struct store_txn *txn);

#endif

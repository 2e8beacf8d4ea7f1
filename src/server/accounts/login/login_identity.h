/*
 * Binds an account to its user's id in an account source, so that a later user
 * of the same name does not get the mail (docs/design/account.md). `txn` reads
 * the directory. Any thread.
 */
#ifndef SERVER_LOGIN_IDENTITY_H
#define SERVER_LOGIN_IDENTITY_H

#include "cluster/directory/directory.h"
#include "server/accounts/external/external.h"

#define LOGIN_IDENTITY_CHANGED                                          \
	"the source has another id for this name; run `murderctl user " \
	"rename`, or `user set --reset-identity`"

/* Of a reserved account, whose user was gone. external_identity is odd. */
#define LOGIN_IDENTITY_NOBODY 2

/* Might a source show an id that binds an account? */
bool login_identity_is_possible(const struct node *node);

/* Do the settings themselves say that one does? */
bool login_identity_is_promised(const struct node *node);

enum identity_accord {
	IDENTITY_ALIKE,
	IDENTITY_CHANGED_ELSEWHERE, /* this node has what all had last */
	IDENTITY_CHANGED_HERE,
};

/* Compares the nodes' queries and passwd-files. */
enum identity_accord login_identity_accord(const struct node *node,
					   struct store_txn *txn);

/*
 * Is this node outvoted on its account sources? It must then bind no
 * account: a wrong id would lock its user out at every node.
 */
bool login_identity_is_outvoted(const struct node *node, struct store_txn *txn);

/* Is there such an account, which is not bound and perhaps could be? */
bool login_identity_is_missing(const struct node *node, struct store_txn *txn,
			       struct slice account);

/* What the source must show for this account. 0: nothing is checked. */
uint64_t login_identity_bound(const struct node *node, struct store_txn *txn,
			      struct slice account);

/* What an answer shows for its only user; or 0. */
uint64_t login_identity_shown(const struct external_answer *answer);

/* Does the user have an id, and the account of that name another one? */
bool login_identity_differs(const struct node *node, struct store_txn *txn,
			    const struct external_user *user);

/* Has the user an id to which an account is to be bound? */
bool login_identity_binds(const struct node *node,
			  const struct external_user *user);

/* Appends a PROFILE_EDIT that binds the account. False: none is needed. */
bool login_identity_plan(const struct node *node, struct store_txn *txn,
			 const struct external_user *user, struct buf *command);

#endif

/*
 * What a login or a delivery writes into an account: it creates one for a user
 * of LDAP, PAM or OAuth, copies the quota and the groups from LDAP, and
 * replaces an imported hash by SCRAM keys.
 *
 * A failure is only logged: read the account again to see what it is now.
 */
#ifndef SERVER_LOGIN_ACCOUNT_H
#define SERVER_LOGIN_ACCOUNT_H

#include "auth/keys.h"
#include "cluster/directory/directory.h"
#include "server/core/conn/loop.h"
#include "server/accounts/external/external.h"

/* Runs once, on `loop`, after the call has returned. */
typedef void login_account_done(void *owner);

#define LOGIN_TOO_MANY_GROUPS "the user has more than 5000 groups"

/* An account that has got a password here still follows the groups it had. */
bool login_account_has_ldap_groups(struct store_txn *txn,
				   const struct directory_user *user);

/*
 * `users` is borrowed until `done`. Groups are copied only for a single user
 * with `stale_r`. That is then NULL, or static text on why they still differ.
 */
void login_accounts_provide(struct server_loop *loop,
			    const struct external_user *users, size_t count,
			    const char **stale_r, login_account_done *done,
			    void *owner);

/* The same for one user without groups, on any loop. */
void login_account_create(struct node *node, struct io_loop *loop,
			  const struct external_user *user,
			  login_account_done *done, void *owner);

/* The same for one user, but it creates no account. */
void login_account_update(struct server_loop *loop,
			  const struct external_user *user,
			  const char **stale_r, login_account_done *done,
			  void *owner);

/* Does nothing if the password has changed since `version`. All is copied. */
void login_account_upgrade(struct server_loop *loop, struct slice user,
			   uint32_t version, const struct auth_keys *keys,
			   login_account_done *done, void *owner);

#endif

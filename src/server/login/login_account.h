/*
 * What a login or a delivery writes into an account: it creates one for a user
 * of LDAP, PAM or OAuth, copies the quota and the groups from LDAP, and
 * replaces an imported hash by SCRAM keys. Private to this folder.
 *
 * A failure is only logged: read the account again to see what it is now.
 */
#ifndef SERVER_LOGIN_ACCOUNT_H
#define SERVER_LOGIN_ACCOUNT_H

#include "auth/keys.h"
#include "server/conn/loop.h"
#include "server/external/external.h"

/* Runs once, on `loop`, after the call has returned. */
typedef void login_account_done(void *owner);

/* `users` is borrowed until `done`. */
void login_accounts_provide(struct server_loop *loop,
			    const struct external_user *users, size_t count,
			    login_account_done *done, void *owner);

/* Does nothing if the password has changed since `version`. All is copied. */
void login_account_upgrade(struct server_loop *loop, struct slice user,
			   uint32_t version, const struct auth_keys *keys,
			   login_account_done *done, void *owner);

#endif

/*
 * Tells the follower (docs/design/reconciling.md) what a login or a delivery
 * has learned from an account source. Any loop.
 */
#ifndef SERVER_LOGIN_FOLLOWER_H
#define SERVER_LOGIN_FOLLOWER_H

#include "node/flow/flow.h"
#include "server/accounts/external/external.h"

typedef void follower_done(void *owner, enum err err);

/* What the follower offers to lower folders. On the main loop. */
struct follower_port {
	/* As login_follower_await. `user` is borrowed until `done`. */
	void (*follow)(struct follower_port *port,
		       const struct external_user *user, follower_done *done,
		       void *owner);
	/* Compares this account with its source soon. */
	void (*check)(struct follower_port *port, struct slice account);
};

/* Has the account compared with its source soon. */
void login_follower_check(const struct node *node, struct slice account);

/* The same for this user's account, if its standing seems outdated. */
void login_follower_notice(const struct node *node, struct store_txn *txn,
			   const struct external_user *user);

/* Has the user no account, while an account has the user's id? */
bool login_follower_is_needed(const struct node *node, struct store_txn *txn,
			      const struct external_user *user);

/*
 * A step's wait: renames that account if it is the user's. After an error, no
 * account may be created. ERR_INUSE: an administrator must decide. It borrows
 * `user`.
 */
must_use struct flow_next login_follower_await(struct flow *flow,
					       const struct external_user *user,
					       unsigned next);

#endif

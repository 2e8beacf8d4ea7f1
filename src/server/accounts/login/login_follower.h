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
	/* Compares this account with its source now. It borrows `account`. */
	void (*judge)(struct follower_port *port, struct slice account,
		      follower_done *done, void *owner);
	/* The same, soon. */
	void (*check)(struct follower_port *port, struct slice account);
};

/* Has the account compared with its source soon. */
void login_follower_check(const struct node *node, struct slice account);

/* The same for this user's account, if its standing seems outdated. */
void login_follower_notice(const struct node *node, struct store_txn *txn,
			   const struct external_user *user);

#define LOGIN_FOLLOWER_UNJUDGED                                              \
	"the account's user had left, and cannot be compared with this one " \
	"now"

/* Had the account's user left, and has nothing said whether this is another? */
bool login_follower_must_judge(const struct node *node, struct store_txn *txn,
			       const struct external_user *user);

/* Is the account held, as its name may be another person's? */
bool login_follower_holds(const struct node *node, struct store_txn *txn,
			  const struct external_user *user);

/* A step's wait: compares the user's account with its source. */
must_use struct flow_next login_follower_judge(struct flow *flow,
					       const struct external_user *user,
					       unsigned next);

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

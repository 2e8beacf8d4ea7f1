/*
 * Binds an existing account without a login or a delivery (login_identity.h).
 * Whatever creates an account, or brings data into one, waits for this.
 */
#ifndef SERVER_LOGIN_BIND_H
#define SERVER_LOGIN_BIND_H

#include "node/flow/flow.h"

enum binding {
	BINDING_NEEDLESS, /* no source has a say, or ids are not checked */
	BINDING_DONE,     /* now or before */
	BINDING_NO_ID,    /* the source shows none for this user */
	BINDING_ABSENT,   /* no source has the user; it stays unbound */
	BINDING_RESERVED, /* likewise; it is now bound to nobody */
};

/* What a failure of login_bind means, and its remedy. */
#define LOGIN_BIND_FAILED                                                     \
	"the account cannot be bound to its user, as an account source gave " \
	"no answer (see `murderctl user test`) or differs from the "          \
	"majority's (see `murderctl status`); try again later"

#define LOGIN_BIND_RESERVED                                                   \
	"no account source has this user, so the account is held for any "    \
	"later user of the name; `murderctl user set --reset-identity` ends " \
	"that, once a source has the user again"

/* ERR_UNAVAILABLE: a source or the directory gave no answer. */
typedef void login_bind_done(void *owner, enum err err, enum binding binding);

/*
 * On the main loop, after a read index. `name` is copied. If the account
 * `has_data` and its user is gone, it is reserved. `done` runs once, after the
 * call has returned.
 */
void login_bind(struct node *node, struct slice name, bool has_data,
		login_bind_done *done, void *owner);

/* The same as a step's wait. `binding_r` may be NULL. */
must_use struct flow_next login_bind_await(struct flow *flow, struct slice name,
					   bool has_data,
					   enum binding *binding_r,
					   unsigned next);

/*
 * A step's wait on any loop. If `name`, which is getting rights, is a user of a
 * source with an id and has no account, the account is created and bound. A
 * failure is only logged.
 */
must_use struct flow_next login_bind_grantee(struct flow *flow,
					     struct slice name, unsigned next);

#endif

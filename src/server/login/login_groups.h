/*
 * The last step before a session begins: the account gets its present groups
 * and quota from LDAP, however the client has logged in. Private to this
 * folder.
 */
#ifndef SERVER_LOGIN_GROUPS_H
#define SERVER_LOGIN_GROUPS_H

#include "server/login/login_external.h"

/* Zeroed at first. */
struct login_groups {
	/* Why the stored groups may be wrong, which ends the login; or NULL. */
	const char *stale;

	/* private */
	struct login_request *request;
	struct external_ask ask;
	struct external_user user;
	struct buf other_name;
};

/*
 * `user` is the stored name, and is borrowed. `known` is what the login has
 * learned about that user so far. `next` may run inside this call.
 */
void login_groups_refresh(struct login_groups *groups, struct slice user,
			  const struct login_external *known, login_step *next);

void login_groups_fini(struct login_groups *groups);

#endif

/*
 * Gives an account its present groups from LDAP: as the last step of any login,
 * while sessions are open, and for a delivery that depends on them.
 */
#ifndef SERVER_LOGIN_GROUPS_H
#define SERVER_LOGIN_GROUPS_H

#include "server/accounts/login/login_account.h"
#include "server/accounts/login/login_external.h"

/* Zeroed at first. */
struct login_groups {
	/* Why the stored groups may be wrong, which ends the login; or NULL. */
	const char *stale;

	/*
	 * Set by the caller. Open sessions must not lose a denial, so a user
	 * whose entry has been removed keeps the groups, and `is_gone` is set.
	 */
	bool for_sessions;
	bool is_gone;

	/* private */
	struct server_loop *loop;
	login_account_done *done;
	void *owner;
	bool copies_quota;
	bool needs_ldap; /* an outage makes the groups stale */
	bool had_groups;
	struct external_ask ask;
	struct external_user user;
	struct buf other_name;
};

/*
 * `user` is the stored name, and is borrowed. `known` is what the login has
 * learned about that user so far.
 */
must_use struct flow_next
login_groups_refresh(struct login_groups *groups, struct slice user,
		     const struct login_external *known, unsigned next);

/* The same outside a login, and without the quota. `done` runs later. */
void login_groups_read(struct login_groups *groups, struct server_loop *loop,
		       struct slice user, login_account_done *done,
		       void *owner);

void login_groups_fini(struct login_groups *groups);

#endif

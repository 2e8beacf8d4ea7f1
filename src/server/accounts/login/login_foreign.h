/*
 * The steps of a login that concern a foreign backend: logging in there, and
 * recording the user here. Private to this folder.
 */
#ifndef SERVER_LOGIN_FOREIGN_H
#define SERVER_LOGIN_FOREIGN_H

#include "base/timer.h"
#include "server/accounts/login/login_backend.h"
#include "server/accounts/login/login_request.h"
#include "server/accounts/login/login_route.h"

/* Proxies that a login may pass through; Dovecot counts the same way. */
#define LOGIN_PROXY_TTL 5

/* Logins of one user on one loop that wait for a backend. */
#define LOGIN_DIALS_MAX 256

/* Zeroed, with `request` set. The steps are waits of the request's flow. */
struct login_foreign {
	struct login_request *request;
	struct login_route route;

	struct login_backend *backend; /* from login_foreign_dial */

	/* private */
	struct imap_dial *dial;
	enum err err;     /* of the dial */
	struct list link; /* in loop->dials */
	bool own_password;
	uint8_t settles; /* enum directory_account_field; 0: it records */
	struct task task;
	struct timer timer;
	struct slice password;
	struct auth_keys keys;
};

/* No step is under way. */
void login_foreign_fini(struct login_foreign *foreign);

/*
 * Logs in at the route's backend with `password`, or through the proxy user if
 * that is empty. It fails with ERR_AUTH if the backend refuses the user's own
 * password, ERR_DISABLED if it denies the proxy user a migrated user's account,
 * and ERR_UNAVAILABLE, which is logged, after any other failure.
 */
must_use struct flow_next login_foreign_dial(struct login_foreign *foreign,
					     struct slice password,
					     unsigned next);

/*
 * Gives the user a record, with the keys of `password` unless that is empty.
 * The password is borrowed. A failure is only logged: read the route again.
 */
must_use struct flow_next login_foreign_record(struct login_foreign *foreign,
					       struct slice password,
					       unsigned next);

/*
 * After the backend's verdict on the learned keys. `refused` NULL: it need not
 * judge a migrated user again. Otherwise these keys are erased; those of a
 * migrated user are only marked, so that the administrator can overrule it.
 */
must_use struct flow_next login_foreign_settle(struct login_foreign *foreign,
					       const struct auth_keys *refused,
					       unsigned next);

#endif

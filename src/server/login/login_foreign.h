/*
 * The steps of a login that concern a foreign backend: logging in there, and
 * recording the user here. Private to this folder.
 */
#ifndef SERVER_LOGIN_FOREIGN_H
#define SERVER_LOGIN_FOREIGN_H

#include "base/timer.h"
#include "server/login/login_backend.h"
#include "server/login/login_request.h"
#include "server/login/login_route.h"

/* Proxies that a login may pass through; Dovecot counts the same way. */
#define LOGIN_PROXY_TTL 5

/* Logins of one user on one loop that wait for a backend. */
#define LOGIN_DIALS_MAX 256

/* Zeroed, with `request` set. Each step runs `next` in a later turn. */
struct login_foreign {
	struct login_request *request;
	struct login_route route;

	/* The result of login_foreign_dial. */
	enum err err;
	struct login_backend *backend;

	/* private */
	struct imap_dial *dial;
	struct list link; /* in loop->dials */
	bool own_password;
	uint8_t settles; /* enum directory_account_field; 0: it records */
	struct task task;
	struct timer timer;
	struct slice password;
	struct auth_keys keys;
	struct proposal proposal;
};

/* No step is under way. */
void login_foreign_fini(struct login_foreign *foreign);

/*
 * Logs in at the route's backend with `password`, or through the proxy user if
 * that is empty. `err` becomes ERR_AUTH if the backend refuses the user's own
 * password, ERR_DISABLED if it denies the proxy user a migrated user's account,
 * and ERR_UNAVAILABLE, which is logged, after any other failure.
 */
void login_foreign_dial(struct login_foreign *foreign, struct slice password,
			login_step *next);

/*
 * Gives the user a record, with the keys of `password` unless that is empty.
 * The password is borrowed. A failure is only logged: read the route again.
 */
void login_foreign_record(struct login_foreign *foreign, struct slice password,
			  login_step *next);

/*
 * After the backend's verdict on the learned keys. `refused` NULL: it need not
 * judge a migrated user again. Otherwise these keys are erased; those of a
 * migrated user are only marked, so that the administrator can overrule it.
 */
void login_foreign_settle(struct login_foreign *foreign,
			  const struct auth_keys *refused, login_step *next);

#endif

/*
 * Finds out whether a user who lives in this cluster has left mail on a
 * backend. `user add` and `user import` make such users. On the main loop.
 */
#ifndef SERVER_MIGRATE_OLD_ACCOUNT_H
#define SERVER_MIGRATE_OLD_ACCOUNT_H

#include "server/core/outbound/imap_dial.h"

struct node;
struct old_account;

enum old_account_state {
	OLD_ACCOUNT_UNKNOWN, /* the backend could not be asked */
	OLD_ACCOUNT_ABSENT,  /* it refuses the name, or has no INBOX for it */
	OLD_ACCOUNT_COPIED,  /* the INBOX here came from there */
	OLD_ACCOUNT_GROWN,   /* the same, but it has later UIDs there */
	OLD_ACCOUNT_EMPTY,   /* not copied, and without messages */
	OLD_ACCOUNT_FULL,    /* not copied, and with messages */
};

/* What COPIED leaves open. */
#define OLD_ACCOUNT_ONLY_INBOX                                           \
	"only the INBOX was checked for newer mail; `murderctl migrate " \
	"verify` compares all folders"

/* For ERR_AUTH. Dovecot and Cyrus refuse an account with another code. */
#define OLD_ACCOUNT_PROXY_REFUSED \
	"the proxy password may be wrong; run `murderctl backend check`"

struct old_account_result {
	enum old_account_state state;
	bool has_local_mail; /* of EMPTY and FULL */
	bool refused;        /* the login, so the account may be disabled */
	const char *why;     /* of UNKNOWN; borrowed for the call */
};

/* Runs once, in a later turn. The check is gone afterwards. */
typedef void old_account_done(void *owner,
			      const struct old_account_result *result);

/*
 * `login` says how to log in; its `user` is the stored name. What it points to
 * is borrowed until `done`.
 */
struct old_account *old_account_check(struct node *node,
				      struct imap_dial_options login,
				      old_account_done *done, void *owner);

/* Makes `done` come soon. `account` may be NULL. */
void old_account_stop(struct old_account *account);

#endif

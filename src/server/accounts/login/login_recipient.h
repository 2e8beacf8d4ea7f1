/*
 * Does a recipient exist: as a user, as an alias, or in LDAP or PAM's user
 * database? For LMTP's RCPT and for the MTA's lookups.
 *
 * Call on a session loop. The callback runs exactly once, on that loop, and
 * never before the call has returned. The address is copied.
 */
#ifndef SERVER_LOGIN_RECIPIENT_H
#define SERVER_LOGIN_RECIPIENT_H

#include "base/err.h"
#include "base/slice.h"
#include "lmtp/bounce.h"

struct buf;
struct io_loop;
struct node;
struct server_loop;

/* Stands in `users` for a list, or an alias without users. It is no name. */
#define RECIPIENT_NO_USER "*"

/*
 * Any error means that the answer is not known. Otherwise `bounce` is
 *
 *   BOUNCE_NONE              it exists
 *   BOUNCE_UNKNOWN_USER      it does not
 *   BOUNCE_DISABLED          the account is disabled, or the group has no user
 *   BOUNCE_TOO_MANY_MEMBERS  it has more than EXTERNAL_USERS_MAX users
 *
 * `users` is borrowed for the call: the names of those who get the mail, each
 * ended by a 0 byte. It is empty for a shared folder and the default backend.
 */
typedef void login_recipient_done(void *owner, enum err err, enum bounce bounce,
				  struct slice users);

enum recipient_question {
	RECIPIENT_USERS, /* who gets its mail? */

	/*
	 * The same, but an address that looks like an account's name exists
	 * even while LDAP is down. `users` is then that account, as a guess.
	 */
	RECIPIENT_EXISTS,

	/* As USERS, but with any other member it has too many. */
	RECIPIENT_ALL,

	/* Who may send as it (senders.h), if the domain is this cluster's. */
	RECIPIENT_SENDERS,

	/* The last step, for an address that the default backend lacks. */
	RECIPIENT_CATCH_ALL,
};

/* `address` has no <> and no quotes. It creates no account. */
void login_recipient_ask(struct server_loop *loop,
			 enum recipient_question question, struct slice address,
			 login_recipient_done *done, void *owner);

/*
 * RECIPIENT_USERS on the main loop, after a read index. It appends what it does
 * to the list `steps`.
 */
void login_recipient_explain(struct node *node, struct slice address,
			     struct buf *steps, login_recipient_done *done,
			     void *owner);

/*
 * Whose address it is, on any loop, after a read index. An account counts even
 * if it gets no mail, and a catch-all alias does not. An error is only for an
 * outage.
 */
void login_recipient_owners(struct node *node, struct io_loop *loop,
			    struct slice address, login_recipient_done *done,
			    void *owner);

/*
 * `contacts` lists a group's outside addresses. `detail` is what followed the
 * user's name and a '+'. They are borrowed too.
 */
typedef void login_recipient_provided(void *owner, enum err err,
				      enum bounce bounce, struct slice users,
				      struct slice contacts,
				      struct slice detail);

/*
 * For an address that the directory does not settle: asks only LDAP and PAM,
 * and creates the accounts that are missing. BOUNCE_UNKNOWN_USER leaves the
 * address to the directory: the user in `users` may live on the default
 * backend. ERR_STALE: the answer depends on settings that a majority lacks.
 */
void login_recipient_provide(struct server_loop *loop, struct slice address,
			     login_recipient_provided *done, void *owner);

#endif

/*
 * Records in the directory when users last logged in.
 *
 * A login is recorded only if the user's stored one is older than
 * LAST_LOGIN_STEP_S. A node collects those and proposes one command a second at
 * most. No login waits for it, and a failure is not retried: the user's next
 * login is then recorded.
 */
#ifndef SERVER_LAST_LOGINS_H
#define SERVER_LAST_LOGINS_H

#include "base/slice.h"
#include "store/tables/env.h"

#define LAST_LOGIN_STEP_S 3600

struct last_logins;
struct login_user;

/* `user` has logged in. `txn` reads the directory. Any thread. */
void last_logins_note(struct last_logins *logins, struct store_txn *txn,
		      struct slice user, uint64_t now_ms);

/* The same for the user's application password. Each takes one command. */
void last_logins_note_use(struct last_logins *logins,
			  const struct login_user *user);

#endif

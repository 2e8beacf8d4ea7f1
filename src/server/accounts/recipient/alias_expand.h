/*
 * The users that an alias reaches, also through other aliases.
 */
#ifndef SERVER_RECIPIENT_ALIAS_EXPAND_H
#define SERVER_RECIPIENT_ALIAS_EXPAND_H

#include "server/accounts/recipient/recipient.h"

#define ALIAS_USERS_MAX 1000 /* that one alias reaches */
#define ALIAS_NESTED_MAX 100 /* aliases that it includes, at any depth */
#define ALIAS_TOO_LARGE \
	"mail is deferred: the alias reaches over 1000 users or 100 aliases"

/*
 * Appends each user once to `users`, a list of people.h. `alias` is a stored
 * name. Loops are harmless. ERR_LIMIT: one of the limits above.
 */
must_use enum err alias_expand(const struct settings *settings,
			       struct store_txn *txn, struct slice alias,
			       struct buf *users);

#endif

/*
 * Who may send as an address, and who may send to a list. As in recipient.h,
 * `txn` reads the directory. Lists of names are those of people.h.
 */
#ifndef SERVER_RECIPIENT_SENDERS_H
#define SERVER_RECIPIENT_SENDERS_H

#include "server/accounts/recipient/recipient.h"

#define SEND_AS_USERS_MAX 1000 /* for one account, with those of groups */

/*
 * Appends a user, or the users of an alias; a list has none. If the address is
 * one account's alone, those follow who were granted to send as that. A grant
 * is not passed on, and pauses while the account is disabled.
 *
 * ERR_LIMIT, ERR_CANNOT: the limit above, or as alias_expand.
 */
must_use enum err senders_of(const struct settings *settings,
			     struct store_txn *txn,
			     const struct recipient *found, struct buf *users);

/* Appends the accounts that the user may send as, also through groups. */
void senders_accounts_of(struct store_txn *txn, struct slice user,
			 struct buf *accounts);

bool list_is_open(struct store_txn *txn, struct slice list);

/* Is the envelope's sender one of the list's posters? */
bool list_takes_sender(const struct settings *settings, struct store_txn *txn,
		       struct slice list, struct slice sender);

#endif

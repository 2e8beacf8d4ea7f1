/*
 * Members of an LDAP group who have an outside address instead of an account.
 * Their copies wait in the outgoing queue, like redirects.
 */
#ifndef SERVER_LMTP_CONTACTS_H
#define SERVER_LMTP_CONTACTS_H

#include "server/protocols/lmtp/op_deliver.h"

/*
 * Adds the targets of `contacts` to the answer, or else its `deferral`. `users`
 * are the other members. Both are lists (people.h); `txn` reads the directory.
 */
void contacts_add(const struct node *node, struct store_txn *txn,
		  struct slice users, struct slice contacts,
		  struct lmtp_ask_recipient *ask);

#endif

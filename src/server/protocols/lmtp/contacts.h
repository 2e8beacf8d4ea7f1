/*
 * Members of an alias or an LDAP group whose copies wait in the outgoing queue,
 * like redirects: those with an outside address, and those of a long list.
 */
#ifndef SERVER_LMTP_CONTACTS_H
#define SERVER_LMTP_CONTACTS_H

#include "server/protocols/lmtp/op_deliver.h"

struct contacts {
	struct slice name;      /* of the alias or group */
	struct slice addresses; /* a list of people.h */
	struct slice users;     /* the other members, likewise */
	bool is_list;
};

/*
 * Adds their targets to the answer, or else its `deferral`. `txn` reads the
 * directory.
 */
void contacts_add(const struct node *node, struct store_txn *txn,
		  const struct contacts *contacts,
		  struct lmtp_ask_recipient *ask);

/* Adds a copy of any target to the answer. */
void contacts_add_target(struct lmtp_ask_recipient *ask,
			 const struct deliver_target *target);

#endif

/*
 * The values of the socketmap tables (docs/postfix.md), from a read transaction
 * of the directory. Each function appends to `value`.
 */
#ifndef SERVER_MAPS_H
#define SERVER_MAPS_H

#include "server/protocols/lmtp/forward_route.h"

/*
 * Postfix also looks up parts of an address, such as "jane" and "@example.org",
 * and the quoted form before the plain one. Those are never found.
 */
bool maps_is_address(struct slice key);

/*
 * An address in one of the cluster's domains. LMTP may take "info" for any
 * domain, but Postfix asks for senders and aliases in foreign domains too.
 */
bool maps_is_own_address(const struct settings *settings, struct store_txn *txn,
			 struct slice key);

/* Has one of them a mailbox? In `users` each name ends with a 0 byte. */
bool maps_any_takes_mail(struct store_txn *txn, struct slice users);

/*
 * The value for a recipient or a sender: the login names of those who get the
 * mail, or "*" if there is none. In `users` each name ends
 * with a 0 byte.
 */
void maps_add_users(struct slice users, struct buf *value);

/* The same for a recipient without a record. */
void maps_add_route(const struct settings *settings, struct store_txn *txn,
		    const struct forward_route *route, struct slice address,
		    struct buf *value);

/*
 * The addresses of an alias's members. False also if the list would not mean
 * the same to Postfix; LMTP then expands the alias.
 */
bool maps_find_alias(const struct settings *settings, struct store_txn *txn,
		     struct slice address, struct buf *value);

/* Does mail for it go into a shared folder, also among others? On a worker. */
bool maps_reaches_folder(const struct settings *settings, struct store_txn *txn,
			 struct slice address);

#endif

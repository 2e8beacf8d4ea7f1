/*
 * Guests: accounts that a login has created in a domain that the cluster does
 * not host. Their mailboxes do not make it a hosted domain.
 *
 * GUEST_ADD is USER_ADD, and marks the user's domain with a setting of the
 * directory. Adding or migrating a new user of the domain removes the mark.
 */
#ifndef CLUSTER_DIRECTORY_GUEST_H
#define CLUSTER_DIRECTORY_GUEST_H

#include "cluster/directory/directory.h"

struct directory_apply;

/* Is the domain marked? It is spelled as stored, but for the case of ASCII. */
bool guest_domain_is_marked(struct store_txn *txn, struct slice domain);

/* The same for the domain of a user, who need not exist. */
bool guest_is_user(struct store_txn *txn, struct slice user);

/* The command that is being applied has added this user. */
void guest_note_new_user(struct directory_apply *a, struct slice user);

/* If `from` is marked, `to` gets the mark too. */
void guest_copy_mark(struct directory_apply *a, struct slice from,
		     struct slice to);

#endif

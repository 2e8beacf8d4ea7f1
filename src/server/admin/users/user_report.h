/*
 * Parts of the results of `user show`, `explain` and the lists, as JSON. `txn`
 * is a read transaction of the directory.
 */
#ifndef SERVER_USERS_USER_REPORT_H
#define SERVER_USERS_USER_REPORT_H

#include <jansson.h>

#include "cluster/directory/accounts/roster.h"

/* A new array of the members of a roster. */
json_t *user_report_members(struct store_txn *txn, enum roster_kind kind,
			    struct slice name);

/* A new array of the names of the nodes that have a replica of a mail group. */
json_t *user_report_nodes(struct store_txn *txn, uint32_t group);

/* A new object with all that the directory knows of a user. */
json_t *user_report(struct store_txn *txn, const struct directory_user *user);

#endif

/*
 * Shows the accounts that are gone or held (standing.h). `txn` reads the
 * directory.
 */
#ifndef SERVER_SOURCES_STANDINGS_H
#define SERVER_SOURCES_STANDINGS_H

#include <jansson.h>

#include "cluster/directory/directory.h"
#include "server/health/trouble_checks.h"

/* Sets "source_state" and its details in a user's object, unless present. */
void standings_add_user(json_t *object, struct store_txn *txn,
			uint64_t user_id);

/* The numbers of accounts, for `status`. Not on a loop. */
json_t *standings_json(const struct node *node);

/* Is any account gone or held? */
bool standings_have_marks(const struct node *node);

/* Names an account about which an administrator must decide. */
trouble_check_fn standings_check_held;

#endif

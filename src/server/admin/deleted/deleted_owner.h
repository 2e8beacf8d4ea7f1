/*
 * Whose a deleted mailbox was.
 */
#ifndef SERVER_ADMIN_DELETED_DELETED_OWNER_H
#define SERVER_ADMIN_DELETED_DELETED_OWNER_H

#include "cluster/directory/undo/undo.h"
#include "node/core/node.h"

struct admin_call;

/*
 * Did it belong to the user who now has the name of its owner? Where the
 * directory is uncertain, a local replica of the mail group decides. It is
 * UNDO_OWNED if it is shared, or if no user has that name. On a worker.
 */
enum undo_ownership deleted_ownership(const struct node *node,
				      struct store_txn *directory,
				      const struct directory_intent *intent);

/* Is it a personal mailbox whose user has been removed? On a worker. */
bool deleted_owner_is_gone(const struct node *node, struct store_txn *directory,
			   const struct directory_intent *intent);

/*
 * May the caller see and undelete it? A domain reaches its shared folders, and
 * those of users who are known not to be privileged, or to have been.
 */
bool deleted_is_for_caller(const struct admin_call *call,
			   struct store_txn *directory,
			   const struct directory_intent *intent);

#endif

/*
 * Whose a deleted mailbox was.
 */
#ifndef SERVER_ADMIN_DELETED_DELETED_OWNER_H
#define SERVER_ADMIN_DELETED_DELETED_OWNER_H

#include "cluster/directory/undo/undo.h"
#include "node/core/node.h"

/*
 * Did it belong to the user who now has the name of its owner? Where the
 * directory is uncertain, a local replica of the mail group decides. It is
 * UNDO_OWNED if it is shared, or if no user has that name. On a worker.
 */
enum undo_ownership deleted_ownership(const struct node *node,
				      struct store_txn *directory,
				      const struct directory_intent *intent);

#endif

/*
 * From a user name as it was typed to the server that has the user's mail:
 * directory_user_home with this node's rules for spelling. Any thread.
 */
#ifndef SERVER_FOREIGN_ROUTE_H
#define SERVER_FOREIGN_ROUTE_H

#include "cluster/directory/backends.h"
#include "node/core/settings.h"

/*
 * Appends the user's name to `user`, which is empty: the stored spelling if
 * there is a user record or a foreign INBOX, otherwise `typed` as it is. Sets
 * `backend_r` if the result has a backend; it borrows from `txn`, a read
 * transaction of the directory.
 */
enum directory_home foreign_route_user(const struct settings *settings,
				       struct store_txn *txn,
				       struct slice typed, struct buf *user,
				       struct directory_backend *backend_r);

#endif

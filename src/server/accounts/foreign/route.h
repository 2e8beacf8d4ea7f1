/*
 * From a user name as it was typed to the server that has the user's mail:
 * directory_user_home with this node's rules for spelling. Any thread.
 */
#ifndef SERVER_FOREIGN_ROUTE_H
#define SERVER_FOREIGN_ROUTE_H

#include "cluster/directory/migration/backends.h"
#include "cluster/directory/migration/old_copy.h"
#include "node/settings/settings.h"

/*
 * Appends the user's name to `user`, which is empty: the stored spelling if
 * there is a user record or a foreign INBOX, otherwise `typed` as it is. Sets
 * `backend_r` if the result has a backend; it borrows from `txn`, a read
 * transaction of the directory.
 *
 * A migrated user's former name does not lead to the default backend.
 */
enum directory_home foreign_route_user(const struct settings *settings,
				       struct store_txn *txn,
				       struct slice typed, struct buf *user,
				       struct directory_backend *backend_r);

/*
 * The user here who was migrated from the account `typed` of `backend`, and may
 * have another name by now. `backend` empty: of any backend.
 */
bool foreign_route_migrated(const struct settings *settings,
			    struct store_txn *txn, struct slice backend,
			    struct slice typed, struct directory_user *user_r);

/*
 * The present name for an administrator's `typed`: if that is no user, it may
 * be the old name of a user from `backend`. Borrows from `txn` or `typed`.
 */
struct slice foreign_route_present_name(const struct settings *settings,
					struct store_txn *txn,
					struct slice backend,
					struct slice typed);

#endif

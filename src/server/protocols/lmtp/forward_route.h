/*
 * Which server takes the mail for an address.
 */
#ifndef SERVER_LMTP_FORWARD_ROUTE_H
#define SERVER_LMTP_FORWARD_ROUTE_H

#include "cluster/directory/migration/backends.h"
#include "node/settings/settings.h"

#define FORWARD_OWNERS_MAX 2

struct forward_route {
	enum directory_home home;
	struct directory_backend backend; /* borrowed from the transaction */
	/*
	 * For the gate: the user, or the root of a shared folder. An unknown
	 * user may be called with or without the domain, and so has two names.
	 */
	struct slice owners[FORWARD_OWNERS_MAX];
	bool shared;
	/*
	 * The address with the user's stored name, to try if the backend does
	 * not know the one that was given. It may be empty.
	 */
	struct slice stored;
	struct slice bare; /* of an unknown user: the address without domain */
};

/*
 * `address` has no <> and no quotes. Other slices of `route_r` are in `arena`.
 * Without backends, and for disabled users, the home is DIRECTORY_HOME_LOCAL.
 */
void forward_route_find(const struct settings *settings, struct store_txn *txn,
			struct slice address, struct arena *arena,
			struct forward_route *route_r);

#endif

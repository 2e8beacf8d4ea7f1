/*
 * Asks the account sources whether a user could log in, for access that the
 * user has granted and that needs no login.
 */
#ifndef SERVER_LOGIN_OWNER_H
#define SERVER_LOGIN_OWNER_H

#include "cluster/directory/directory.h"
#include "node/flow/flow.h"
#include "server/external/external.h"

/* Zeroed at first. Private. */
struct login_owner {
	struct flow *flow;
	struct external_ask ask;
	struct buf name; /* empty: no source has a say */
	struct buf other_name;
	uint64_t identity;
};

/* Does a source other than PAM decide whether this user may log in? */
bool login_is_judged_by_source(const struct node *node, struct store_txn *txn,
			       const struct directory_user *user);

/* Copies what login_owner_ask needs. `txn` reads the directory. */
void login_owner_set(struct login_owner *owner, const struct node *node,
		     struct store_txn *txn, const struct directory_user *user);

/*
 * A step's wait on the loop `home`. ERR_NOTFOUND: the user is locked, removed
 * or replaced. ERR_UNAVAILABLE: a source is down.
 */
must_use struct flow_next login_owner_ask(struct login_owner *owner,
					  struct flow *flow,
					  struct executor *home, unsigned next);

void login_owner_fini(struct login_owner *owner);

#endif

/*
 * Asks the account sources whether a user could log in, for access that the
 * user has granted and that needs no login, and for a proxy.
 */
#ifndef SERVER_LOGIN_OWNER_H
#define SERVER_LOGIN_OWNER_H

#include "cluster/directory/directory.h"
#include "node/flow/flow.h"
#include "server/accounts/external/external.h"

/* Zeroed at first. Private. */
struct login_owner {
	struct flow *flow;
	struct external_ask ask;
	struct buf name; /* empty: no source has a say */
	struct buf other_name;
	uint64_t identity;
};

struct settings;

/* Does any source find its users without their passwords? */
bool login_owner_can_be_asked(const struct settings *settings);

/* Does an account source decide whether this user may log in? */
bool login_is_judged_by_source(const struct node *node, struct store_txn *txn,
			       const struct directory_user *user);

/*
 * Makes a question without a password one about this existing account, whose
 * login_identity_bound is `identity`. A name may be kept in `other`.
 */
void login_owner_question(const struct node *node, struct slice account,
			  uint64_t identity, struct buf *other,
			  struct external_question *question);

/* Does the answer lock the user out? It is not ERR_UNAVAILABLE. */
bool login_owner_is_refused(const struct node *node, struct slice account,
			    uint64_t identity,
			    const struct external_answer *answer);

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

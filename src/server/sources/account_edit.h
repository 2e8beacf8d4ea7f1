/*
 * The changes that reconciling makes to an account. Each is a step's wait on
 * the main loop, and is refused if the account has changed meanwhile.
 */
#ifndef SERVER_SOURCES_ACCOUNT_EDIT_H
#define SERVER_SOURCES_ACCOUNT_EDIT_H

#include "cluster/directory/accounts/standing.h"
#include "node/flow/flow.h"

/* A copy of an account. Zeroed at first. */
struct account_edit {
	struct buf name;
	uint64_t id;
	uint64_t bound; /* login_identity_bound */
	bool is_judged; /* a source has a say in it */
	bool is_kept;   /* it needs no user in a source */
	bool was_used;  /* by a person, perhaps under another name */
	bool has_standing;
	struct standing standing; /* with its state as of standing_state */

	/* private */
	struct buf successor;
};

void account_edit_load(struct account_edit *edit, const struct node *node,
		       struct store_txn *txn,
		       const struct directory_user *user);
void account_edit_fini(struct account_edit *edit);

/* Its standing in another state. */
struct standing account_edit_plan(const struct account_edit *edit,
				  const struct node *node,
				  enum standing_state state);

/* Also binds the account, if `standing` has an identity and it has none. */
must_use struct flow_next account_edit_store(struct account_edit *edit,
					     struct flow *flow,
					     const struct standing *standing,
					     unsigned next);

/* These run `user rename` and `user remove`, so they are audited. */
must_use struct flow_next account_edit_rename(struct account_edit *edit,
					      struct flow *flow,
					      struct slice to, unsigned next);
must_use struct flow_next account_edit_remove(struct account_edit *edit,
					      struct flow *flow, unsigned next);

/* "present", "gone", "replaced" or "renamed". */
const char *standing_name(enum standing_state state);

#endif

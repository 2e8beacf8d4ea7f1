/*
 * What a RENAME from one tree into another needs: whether it crosses mail
 * groups, what becomes of its ACLs, and whether its mail fits the new tree's
 * quota.
 */
#ifndef SERVER_MAILBOX_RENAME_TREES_H
#define SERVER_MAILBOX_RENAME_TREES_H

#include "server/mail/query/query_usage.h"

/* Zero it. */
struct rename_trees {
	uint32_t source; /* mail groups; both 0 unless the tree changes */
	uint32_t target;

	/* private */
	struct flow flow;
	struct flow *caller;
	struct mailgroup_target limits;
	struct buf ids; /* uint64_t; empty if no quota applies */
	size_t counted;
	struct mailgroup_usage usage;
	struct usage_sum sum;
};

void rename_trees_fini(struct rename_trees *trees);

/* Looks at two internal names. `txn` reads the directory. */
void rename_trees_find(struct rename_trees *trees, const struct node *node,
		       struct store_txn *txn, struct slice from,
		       struct slice to);

/* Why the names rule out this RENAME; or NULL. */
const char *rename_trees_refusal(struct store_txn *txn, struct slice from,
				 struct slice to);

/* DIRECTORY_NO_ANYONE if "anyone" can mean more users at `to`; else 0. */
uint8_t rename_trees_privacy(const struct node *node, struct store_txn *txn,
			     struct slice from, struct slice to);

/* The same for a user's rename: its `no_anyone`. */
struct directory_user_rename;
bool rename_trees_user_widens(const struct node *node, struct store_txn *txn,
			      const struct directory_user_rename *rename);

/* How many mailboxes a RENAME of this name takes. */
size_t rename_trees_count(struct store_txn *txn, struct slice top);

/*
 * ERR_OVERQUOTA: the mail does not fit. Mail that arrives between this and the
 * rename is not counted. ERR_MOVED: look again.
 */
must_use struct flow_next rename_trees_await_quota(struct flow *flow,
						   struct rename_trees *trees,
						   unsigned next);

#endif

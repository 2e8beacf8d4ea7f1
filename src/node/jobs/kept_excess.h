/*
 * Finds the kept expunged mail with which one owner would cause a lack of space
 * for all (docs/design/bounds.md).
 */
#ifndef NODE_KEPT_EXCESS_H
#define NODE_KEPT_EXCESS_H

#include "cluster/mailgroup/mailgroup_kept.h"

/* An owner may keep the larger: so many quotas, or this part of free space. */
#define KEPT_QUOTAS_MAX 8
#define KEPT_SPACE_PARTS 4

struct node;

struct kept_excess {
	uint64_t mailbox; /* a kept one */
	uint64_t root;    /* of the mailbox that its mail was expunged from */
	struct mailgroup_usage amount;
};

/*
 * Fills the empty `out` with a struct kept_excess for each mailbox that is to
 * lose its oldest messages. `txn` is of the group's `env`. Returns the number
 * of mailboxes that it has read. It blocks.
 */
size_t kept_excess_find(const struct node *node, struct store_env *env,
			struct store_txn *txn, struct buf *out);

/* Takes a message off the amount. False: nothing was left. */
bool kept_excess_take(struct kept_excess *excess, uint64_t size);

#endif

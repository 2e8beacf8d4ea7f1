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
 * lose its oldest messages. `txn` is of the group's `env`. Returns its cost,
 * as a number of mailboxes. It blocks.
 */
size_t kept_excess_find(const struct node *node, struct store_env *env,
			struct store_txn *txn, struct buf *out);

/* Whether the group's kept mail exceeds its share of that part of the space. */
bool kept_mail_is_large(const struct node *node, struct store_env *env,
			struct store_txn *txn);

/*
 * Appends a struct kept_excess with the whole content of each kept mailbox that
 * follows `after`. Returns where to go on after `most` of them; 0 at the end.
 */
uint64_t kept_mail_list(struct store_txn *txn, uint64_t after, size_t most,
			struct buf *out);

/* Takes a message off the amount. False: nothing was left. */
bool kept_excess_take(struct kept_excess *excess, uint64_t size);

#endif

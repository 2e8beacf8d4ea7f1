/*
 * How long a mailbox keeps its mail, by the settings expire.* and by Cyrus's
 * annotation (docs/expiry.md). Mail expires only as far as the rules of a
 * majority of the backends reach. Any thread.
 */
#ifndef SERVER_MAIL_EXPIRY_EXPIRE_RULES_H
#define SERVER_MAIL_EXPIRY_EXPIRE_RULES_H

#include "base/arena.h"
#include "cluster/directory/directory.h"
#include "server/core/settings/majority.h"

struct expire_rules {
	struct expiry_votes votes;
	struct rule_set *sets; /* one for each vote */
	bool is_background;
	bool is_outvoted; /* this node's rules would have expired more */
};

/*
 * The rules live as long as `txn`, of the directory, and `arena`. In the
 * background, a node that makes no passes counts as one without rules.
 */
void expire_rules_init(struct expire_rules *rules, const struct node *node,
		       bool is_background, struct store_txn *txn,
		       struct arena *arena);

/* Mail saved before the returned time has expired at `now_ms`. 0: none has. */
int64_t expire_rules_cutoff_s(struct expire_rules *rules,
			      const struct directory_mailbox *mailbox,
			      uint64_t now_ms);

/* Does this node have rules, or a majority? */
bool expire_rules_exist(const struct node *node);

/* The time between this node's passes; 0: it makes none. */
uint64_t expire_rules_interval_ms(const struct node *node);

#endif

/*
 * A mail group's part of a hold (accounts/legal_hold.h): no message leaves a
 * held root's mailboxes without a copy in the kept mailbox, and none leaves
 * that but back to its owner. See docs/design/expunged.md.
 */
#ifndef CLUSTER_MAILGROUP_HOLD_H
#define CLUSTER_MAILGROUP_HOLD_H

#include "cluster/mailgroup/mailgroup_kept.h"

/* What a message counts for its rows, beside its size. */
#define LEGAL_HOLD_MESSAGE_BYTES 1024

struct mailgroup_hold {
	uint64_t version; /* a higher one replaces it; 0: it was never set */
	bool on;
	uint64_t limit; /* of `used` */
	uint64_t used;  /* the weight of what was deleted since it began */
};

static inline uint64_t mailgroup_hold_weight(uint64_t bytes, uint64_t messages)
{
	return bytes + messages * LEGAL_HOLD_MESSAGE_BYTES;
}

/* Can it keep that much more? */
static inline bool mailgroup_hold_has_room(const struct mailgroup_hold *hold,
					   uint64_t weight)
{
	return !hold->on || weight == 0 ||
	       (hold->used <= hold->limit &&
		weight <= hold->limit - hold->used);
}

/* All zeroes for a root that was never held. */
struct mailgroup_hold mailgroup_hold_get(struct store_txn *txn, uint64_t root);

/* The lowest root above `after` that has a row; 0: none. */
uint64_t mailgroup_hold_next(struct store_txn *txn, uint64_t after);

/*
 * The root of this mailbox, or of the one whose kept mailbox it is, if that
 * root is held; otherwise 0.
 */
uint64_t mailgroup_held_root(struct store_txn *txn, uint64_t mailbox);

/* Whether a sealed mailbox can still be read, because its root is held. */
bool mailgroup_holds_sealed(struct store_txn *txn, uint64_t mailbox);

/*
 * LEGAL_HOLD: sets a root's hold, unless the group has a later version. MOVED:
 * `anchor`, a mailbox of the root or 0, is frozen or lives elsewhere.
 *
 * With `move` it carries the row, and so `used`, to the target of a user's
 * move. STALE: that attempt is over.
 */
struct mailgroup_legal_hold {
	uint64_t root;
	uint64_t anchor;
	uint64_t move;
	uint32_t attempt;
	struct mailgroup_hold hold;
};

/* ---- for apply ---- */

/* ERR_HELD: the root's hold has no room for this weight. */
must_use enum err mailgroup_hold_admit(const struct mailgroup_apply *a,
				       uint64_t root, uint64_t weight);

/* Both do nothing unless the root is held. */
void mailgroup_hold_charge(struct mailgroup_apply *a, uint64_t root,
			   uint64_t weight);
void mailgroup_hold_refund(struct mailgroup_apply *a, uint64_t root,
			   uint64_t weight);

#endif

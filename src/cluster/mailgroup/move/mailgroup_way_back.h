/*
 * `migrate back` freezes a tree with the steps of a move that has no target and
 * never ends (docs/design/way-back.md).
 */
#ifndef CLUSTER_MAILGROUP_WAY_BACK_H
#define CLUSTER_MAILGROUP_WAY_BACK_H

#include "cluster/mailgroup/move/mailgroup_move.h"

/* With the root id, it is the id of that move. No intent's id has this bit. */
#define MAILGROUP_WAY_BACK_BIT (1ull << 62)

static inline bool mailgroup_is_handed_over(struct store_txn *txn,
					    uint64_t mailbox)
{
	struct mailgroup_marker marker = mailgroup_marker_get(txn, mailbox);

	return marker.state == MAILGROUP_MARKER_FROZEN &&
	       (marker.move & MAILGROUP_WAY_BACK_BIT) != 0;
}

#endif

/*
 * Shares of the uploads of a node.
 *
 * An upload holds a proposal slot, and memory on every replica, for as long as
 * its client takes to send the message. This table bounds how many do, in all
 * and per user, and picks the one that makes room: a stalled one, or else one
 * of the user who has most. An upload leaves the table before it is proposed,
 * so evicting one never leaves an unknown outcome.
 *
 * All functions may be called from any thread; the calls for one ticket must
 * come from one thread. No I/O and no clock.
 */
#ifndef SERVER_UPLOAD_SHARES_H
#define SERVER_UPLOAD_SHARES_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/list.h"

/* At a limit, an upload without input for this long counts as stalled. */
#define UPLOAD_STALLED_MS 2000

/*
 * The owner of all deliveries. They are not charged to their recipients, who
 * have no say in them, and have no limit but the node's.
 */
#define UPLOAD_OWNER_LMTP UINT64_MAX

struct upload_shares;

/* One upload; the caller's storage from enter to leave. Zeroed at first. */
struct upload_ticket {
	/*
	 * The upload no longer counts and must be ended. Called on any thread,
	 * with the table locked: it may only post a task.
	 */
	void (*evict)(struct upload_ticket *ticket);
	_Atomic uint64_t active_ms; /* the caller sets it at each input */

	/* the table's own */
	struct upload_owner *owner; /* NULL: not in the table */
	struct list link;
};

struct upload_shares *upload_shares_new(unsigned max, unsigned per_user);

/* Uploads that are under way go on. */
void upload_shares_set_limits(struct upload_shares *shares, unsigned max,
			      unsigned per_user);

/* Every ticket has left. *sharesp becomes NULL. */
void upload_shares_free(struct upload_shares **sharesp);

/*
 * An upload begins; `owner` is a user's id or UPLOAD_OWNER_LMTP. Another one
 * may be evicted for it. False: it is refused.
 */
must_use bool upload_shares_enter(struct upload_shares *shares,
				  struct upload_ticket *ticket, uint64_t owner,
				  uint64_t now_ms);

/* Also for a ticket that was refused or evicted. No `evict` follows. */
void upload_shares_leave(struct upload_shares *shares,
			 struct upload_ticket *ticket);

#endif

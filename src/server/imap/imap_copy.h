/*
 * Which copy of a mail group answers an ask.
 *
 * The nearest one that has everything is this node's own, after a read-index
 * round. If the round fails, this node may be cut off from the leader and not
 * from others; and if they fail, too, the group has no majority. Then an old
 * copy is better than none (architecture.md 8, degraded mode). One that is
 * parked, or still being brought up, is none.
 */
#ifndef SERVER_IMAP_COPY_H
#define SERVER_IMAP_COPY_H

#include "server/imap/imap_op.h"

/*
 * For asks that are to see what was acknowledged before them, about a mailbox
 * of the group. Goes on with the first of these that can be had:
 *
 *   here    this node's copy has all of it
 *   there   another node's had, over a channel: op->ask is answered
 *   here    with op->stale: this node's copy as it is
 *   there   another node's as it is; or ERR_UNAVAILABLE
 *
 * The op of a seat has only this node's copy: if that is not good enough it
 * ends, and whoever asks goes on with the next node.
 */
void imap_op_choose_copy(struct imap_op *op, uint32_t group, uint64_t mailbox,
			 imap_op_step *here, imap_op_step *there);

/* The same after this node's read index, whose result is op->stale. */
void imap_op_choose_refreshed(struct imap_op *op, uint32_t group,
			      uint64_t mailbox, imap_op_step *here,
			      imap_op_step *there);

/*
 * The same about the selected mailbox. The session reads on where it was
 * answered; the op ends with what another node has said.
 */
void imap_op_choose_selected(struct imap_op *op, uint64_t mailbox,
			     imap_op_step *here);

/*
 * Is the selected mailbox read at another node? From now on if this node's copy
 * cannot be read any more.
 */
must_use bool imap_link_is_away(struct imap_link *link);

/*
 * The session has written in the group, at this log index: what it did is told
 * with the command's end. If the group's leader has answered, as it does while
 * this node's copy is being brought up (presence.h), the copy may not have it
 * yet; then the selected mailbox is read at another node.
 */
void imap_link_wrote(struct imap_link *link, uint32_t group, uint64_t index);

/*
 * No other node can answer asks about the selected mailbox: true if this node's
 * copy may be read instead, which has then been arranged. It may not be behind
 * what the session has seen.
 */
must_use bool imap_link_comes_home(struct imap_link *link);

#endif

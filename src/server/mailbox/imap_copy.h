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

#include "node/bodies/courier.h"
#include "server/mailbox/imap_op.h"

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
must_use bool mail_handle_is_away(struct mail_handle *handle);

/*
 * The session has written in the group, at this log index: what it did is told
 * with the command's end. If the group's leader has answered, as it does while
 * this node's copy is being brought up (presence.h), the copy may not have it
 * yet; then the selected mailbox is read at another node.
 */
void mail_access_wrote(struct mail_access *access, uint32_t group,
		       uint64_t index);

/*
 * No other node can answer asks about the selected mailbox: true if this node's
 * copy may be read instead, which has then been arranged. It may not be behind
 * what the session has seen.
 */
must_use bool mail_handle_comes_home(struct mail_handle *handle);

/*
 * For an op that has ended with op->unreadable: true if its request is to start
 * again, which then goes to other replicas first. That happens once; if they
 * fail too, this node has the last try. The serving end of a channel refuses
 * instead, so that the client's node goes on to the next replica.
 */
must_use bool imap_op_detour(struct imap_op *op);

/*
 * Ends an op that could not read its mailbox or a body. A body that no replica
 * has is final; after any other error, the op is `unreadable`.
 */
void imap_op_end_unread(struct imap_op *op, enum err err);

/*
 * Between two slices of long work: true if clients should no longer read this
 * node's replica. The op has then ended, and its request starts again
 * elsewhere.
 */
must_use bool imap_op_leaves(struct imap_op *op, uint32_t group);

/* Fetches fetch->hash for the op, which becomes fetch->owner. */
void imap_op_fetch_body(struct imap_op *op, uint32_t group,
			struct courier_fetch *fetch, courier_fetch_done *done);

#endif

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
#include "server/mail/mailbox/imap_op.h"

/*
 * For flow_call, in a request about op->mailbox that must see what was
 * acknowledged before it. It takes the first of these that is available:
 *
 *   1. the local replica, after a read index
 *   2. another node's, after a read index
 *   3. the local replica as it is, with op->stale, unless it is behind what
 *      this node has shown (shown.h)
 *   4. another node's as it is
 *
 * With op->elsewhere, the other node has answered the request. Otherwise the
 * next step reads op->replica. A handle keeps reading its open mailbox where it
 * was answered. The serving end of a channel has only the local replica.
 */
extern const struct flow_table imap_choose_copy;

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
 * The result of an op that could not read its mailbox or a body. A body that no
 * replica has is final; after any other error, the op is `unreadable`.
 */
must_use enum err imap_op_unread(struct imap_op *op, enum err err);

/*
 * Between two slices of long work: true if clients should no longer read this
 * node's replica. The op then fails with ERR_UNAVAILABLE, and its request
 * starts again elsewhere.
 */
must_use bool imap_op_leaves(struct imap_op *op);

/* Fetches fetch->hash from op->group. The flow becomes fetch->owner. */
void imap_op_fetch_body(struct flow *flow, struct courier_fetch *fetch,
			courier_fetch_done *done);

/*
 * The same as a wait. That no replica has the body is left in fetch->err and is
 * no failure: its message may just have been expunged.
 */
must_use struct flow_next imap_op_await_body(struct flow *flow,
					     struct courier_fetch *fetch,
					     unsigned next);

#endif

/*
 * Requests that meet a mailbox which is moving, or has moved, to another mail
 * group (docs/design/user-move.md). They wait, and then go where it is.
 */
#ifndef SERVER_IMAP_REROUTE_H
#define SERVER_IMAP_REROUTE_H

#include "server/mailbox/imap_op.h"

/*
 * Waits a moment unless it is the request's first try, brings the directory up
 * to date, and makes the handle follow its selected mailbox. Then it continues
 * at `next`. After NODE_MOVED_WAIT_MS of this the op ends with ERR_UNAVAILABLE.
 */
void imap_op_reroute(struct imap_op *op, imap_op_step *next);

/* For a request about the selected mailbox while handle->moved is set. */
imap_op_begin op_reroute_begin;

/*
 * store_read_begin for reading one mailbox. ERR_UNAVAILABLE, with op->moved, if
 * this group does not serve it. A request that then fails is rerouted and
 * starts again. `env` may be NULL. Any thread.
 */
must_use enum err imap_op_read_begin(struct imap_op *op, struct store_env *env,
				     uint64_t mailbox,
				     struct store_txn **txn_r);

/* The same in the group's local replica; on an error the op ends (false). */
must_use bool imap_op_read_mailbox(struct imap_op *op, struct replica *replica,
				   uint64_t mailbox, struct store_txn **txn_r);

/* Sets `moved` in the handles that have this mailbox open in another group. */
void mail_access_saw_mailbox(struct mail_access *access,
			     const struct directory_mailbox *mailbox);

#endif

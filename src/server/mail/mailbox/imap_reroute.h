/*
 * Requests that meet a mailbox which is moving, or has moved, to another mail
 * group (docs/design/user-move.md). They wait, and then go where it is.
 */
#ifndef SERVER_IMAP_REROUTE_H
#define SERVER_IMAP_REROUTE_H

#include "server/mail/mailbox/imap_op.h"

/*
 * For flow_call. Waits a moment unless it is the request's first try, brings
 * the directory up to date, and makes the handle follow its open mailbox. It
 * fails with ERR_UNAVAILABLE when flow_await_move gives up.
 */
extern const struct flow_table imap_reroute;

/* Sets `moved` in the handles that have this mailbox open in another group. */
void mail_access_saw_mailbox(struct mail_access *access,
			     const struct directory_mailbox *mailbox);

#endif

/*
 * One IMAP client: the stream below, the session core, the port between.
 *
 * dialog.h drives the session. What it asks goes to the operations of
 * server/mail/mailbox/.
 */
#ifndef SERVER_IMAP_LINK_H
#define SERVER_IMAP_LINK_H

#include "imap/session/session.h"
#include "server/core/conn/dialog.h"
#include "server/core/conn/listen.h"
#include "server/core/conn/memory_shares.h"
#include "server/accounts/login/client_login.h"
#include "server/mail/mailbox/imap_op.h"

struct foreign_pass;
struct notify_watch;

struct imap_link {
	struct dialog dialog;
	struct server_loop *loop; /* the same as dialog.head.loop */
	struct imap_port port;
	struct login login;
	struct mail_access access;
	struct mail_handle handle; /* the selected mailbox */
	uint64_t began_us;         /* of the command; 0: it is not timed */
	bool ending;               /* the session and the handle have ended */
	struct timer cancel;       /* imap_cancel.c */
	unsigned cancel_checks;
	struct pacer_step paced; /* gives `paced_ask` back to the session */
	struct imap_ask *paced_ask;
	struct memory_ticket structure; /* of the FETCH under way */
	struct foreign_pass *foreign;   /* foreign_pass.h; may be NULL */
	struct notify_watch *notify;    /* notify/watch.h; may be NULL */
	unsigned watches; /* that one, and those that have not ended yet */
};

static inline struct imap_link *imap_link_of(struct mail_access *access)
{
	return container_of(access, struct imap_link, access);
}

listen_accept imap_link_accept;

/* Puts a local session in the place of the link's relay (imap_relay.h). */
void imap_link_resume(struct imap_link *link, const struct login_user *user,
		      const struct imap_resume *resume);

/* `ended` of the link's dialog. */
void imap_link_ended(struct dialog *dialog);

/* A connection to a backend or a watch has ended. It may free the link. */
void imap_link_check_end(struct imap_link *link);

/* The operations that need the connection. */
extern const struct imap_op_type op_user_keys, op_password, op_backend,
	op_notify;

#endif

/*
 * The rights that a request needs in the open mailbox (RFC 4314 section 4).
 */
#ifndef SERVER_MAILBOX_MAIL_RIGHTS_H
#define SERVER_MAILBOX_MAIL_RIGHTS_H

#include "server/mail/mailbox/mail_access.h"

/*
 * Runs before each attempt at a request, and reads only the local directory.
 * ERR_DENIED: a right is missing, the request's mailbox is not the open one, or
 * the request would change a mailbox that was opened read-only.
 */
must_use enum err mail_rights_check(struct mail_handle *handle,
				    struct imap_ask *ask);

/* The first of the actions that the request needs there. */
enum action mail_rights_action(struct imap_ask *ask);

#endif

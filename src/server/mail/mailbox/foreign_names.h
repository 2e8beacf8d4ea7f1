/*
 * Which foreign mailboxes IMAP clients see, and where a name leads. Any thread.
 *
 * A foreign mailbox is reachable if its server is a registered backend that has
 * a proxy user. All others do not exist for clients.
 */
#ifndef SERVER_IMAP_FOREIGN_NAMES_H
#define SERVER_IMAP_FOREIGN_NAMES_H

#include "cluster/directory/directory.h"
#include "proxy/pass.h"
#include "server/mail/mailbox/mail_access.h"

/* Whether it is an active mailbox on a backend, and holds mail. */
bool foreign_is_served(struct store_txn *txn,
		       const struct directory_mailbox *mailbox);

/* Whether the user may list the foreign mailbox of this internal name. */
bool foreign_is_listed(const struct mail_access *access, struct store_txn *txn,
		       struct slice name);

/* Whether there are foreign mailboxes, and a backend with a proxy user. */
bool foreign_is_in_use(struct store_txn *txn);

/* The lookup of pass_port.locate, without the gate. */
void foreign_locate(const struct mail_access *access, struct store_txn *txn,
		    const struct pass_query *query, struct arena *arena,
		    struct pass_place *place_r);

#endif

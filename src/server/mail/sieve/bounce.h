/*
 * The bounce for an LDAP group's outside member whose copy cannot be sent,
 * and for an invitation.
 */
#ifndef SERVER_SIEVE_BOUNCE_H
#define SERVER_SIEVE_BOUNCE_H

#include "cluster/mailgroup/mailgroup_outbox.h"
#include "node/core/node.h"

/* Appends the whole message. It reads the header from `body`: on a worker. */
void bounce_compose(const struct node *node, const struct outbox_entry *entry,
		    const struct sha256 *body, const char *reason,
		    struct buf *out);

#endif

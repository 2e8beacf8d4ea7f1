/*
 * What all IMAP connections of a node share: server->imap.
 */
#ifndef SERVER_IMAP_SERVICE_H
#define SERVER_IMAP_SERVICE_H

#include <stdatomic.h>
#include <stdbool.h>

#include "imap/session/session.h"
#include "proxy/relay.h"
#include "server/core/conn/server.h"

struct imap_service {
	const struct imap_config *_Atomic config; /* in server->configs */
	const struct relay_config *_Atomic relay;
	char *prefixes[2]; /* of other users' and shared mailboxes */
	struct notify_service *notify;
	struct foreign_capabilities *foreign_capabilities;
};

/* The callbacks of its rows in the table of listeners (node_serve.c). */
void imap_service_open(struct server *server);
void imap_service_configure(struct server *server);
void imap_service_close(struct server *server);

/* NULL, unless a test wants all channels to lead to this node itself. */
struct loopback *imap_service_loop_back(struct node *node);

#endif

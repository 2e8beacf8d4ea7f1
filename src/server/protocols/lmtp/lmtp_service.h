/*
 * What all LMTP connections of a node share: server->lmtp.
 */
#ifndef SERVER_LMTP_SERVICE_H
#define SERVER_LMTP_SERVICE_H

#include "server/core/conn/client.h"
#include "server/core/conn/server.h"

/* The callbacks of its row in the table of listeners (node_serve.c). */
void lmtp_service_open(struct server *server);
void lmtp_service_configure(struct server *server);
void lmtp_service_close(struct server *server);

/* Whether the client is an MTA of the site. A refusal is kept for `status`. */
bool lmtp_service_admits(struct server_loop *loop, const struct client *client);

/* On the main loop: the clients that were refused lately, and still would be.
 */
void lmtp_service_describe_strangers(const struct node *node, struct buf *out);

struct deliver_target;

/*
 * What a mail group has answered to a delivery. ERR_FULL means
 * too much deleted mail (mailgroup_deleted.h).
 */
void lmtp_service_note_result(const struct server_loop *loop,
			      const struct deliver_target *target,
			      struct slice address, enum err err);

/* On the main loop: the last such deferral, unless it is old or has ended. */
void lmtp_service_describe_deferral(const struct node *node, struct buf *out);

#endif

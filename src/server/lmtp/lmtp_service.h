/*
 * What all LMTP connections of a node share: server->lmtp.
 */
#ifndef SERVER_LMTP_SERVICE_H
#define SERVER_LMTP_SERVICE_H

#include "server/conn/server.h"

/* The callbacks of its row in the table of listeners (node_serve.c). */
void lmtp_service_open(struct server *server);
void lmtp_service_configure(struct server *server);
void lmtp_service_close(struct server *server);
io_listener_accept lmtp_service_accept;

#endif

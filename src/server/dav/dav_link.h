/*
 * A CalDAV and CardDAV connection: its session, and the port that serves it.
 */
#ifndef SERVER_DAV_LINK_H
#define SERVER_DAV_LINK_H

#include "io/listener.h"

struct server;

/* Before the first connection. */
void dav_service_open(struct server *server);

/* For the listeners of listen.dav and listen.davs; `arg` is the server. */
void dav_accept(void *arg, struct io_loop *loop, struct io_accepted *accepted);
void dav_accept_tls(void *arg, struct io_loop *loop,
		    struct io_accepted *accepted);

#endif

/*
 * What the listeners of listen.dav and listen.davs serve.
 */
#ifndef SERVER_DAEMON_DAV_SITES_H
#define SERVER_DAEMON_DAV_SITES_H

#include "io/listener.h"

/* `arg` is the server. */
void dav_accept(void *arg, struct io_loop *loop, struct io_accepted *accepted);
void dav_accept_tls(void *arg, struct io_loop *loop,
		    struct io_accepted *accepted);

#endif

/*
 * What the listeners of DAV and JMAP serve.
 */
#ifndef SERVER_DAEMON_DAV_SITES_H
#define SERVER_DAEMON_DAV_SITES_H

#include "io/net/listener.h"

/* `arg` is the server. */
void dav_accept(void *arg, struct io_loop *loop, struct io_accepted *accepted);
void dav_accept_tls(void *arg, struct io_loop *loop,
		    struct io_accepted *accepted);

/* The same for JMAP, and for an address that both have. */
io_listener_accept jmap_accept, jmap_accept_tls, dav_jmap_accept,
	dav_jmap_accept_tls;

#endif

/*
 * The services of the listeners for DAV, JMAP and ACME (http/host.h).
 */
#ifndef SERVER_DAEMON_HTTP_SERVICES_H
#define SERVER_DAEMON_HTTP_SERVICES_H

#include "io/net/listener.h"

/* `arg` is the server. dav_jmap is for an address that both settings have. */
io_listener_accept dav_accept, dav_accept_tls, jmap_accept, jmap_accept_tls,
	dav_jmap_accept, dav_jmap_accept_tls, acme_accept;

#endif

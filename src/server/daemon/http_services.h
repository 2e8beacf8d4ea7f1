/*
 * The services of the listeners for DAV, JMAP and ACME (http/host.h).
 */
#ifndef SERVER_DAEMON_HTTP_SERVICES_H
#define SERVER_DAEMON_HTTP_SERVICES_H

#include "server/core/conn/listen.h"

/* dav_jmap is for an address that both settings have. */
listen_accept dav_accept, jmap_accept, dav_jmap_accept, acme_accept;

#endif

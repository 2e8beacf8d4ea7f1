/*
 * CalDAV and CardDAV as a service of an HTTP connection: its session, and the
 * port that serves it.
 */
#ifndef SERVER_DAV_LINK_H
#define SERVER_DAV_LINK_H

#include "http/host.h"

struct server;

/* Before the first connection. */
void dav_service_open(struct server *server);

/* It has no paths of its own, so it is the last of a listener's services. */
extern const struct http_service dav_service;

#endif

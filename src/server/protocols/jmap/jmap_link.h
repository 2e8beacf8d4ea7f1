/*
 * JMAP as a service of an HTTP connection (http_link.h).
 */
#ifndef SERVER_JMAP_LINK_H
#define SERVER_JMAP_LINK_H

#include "http/host.h"

extern const struct http_service jmap_service;

#endif

/*
 * The paths of the HTTP listener.
 */
#ifndef SERVER_ROUTES_H
#define SERVER_ROUTES_H

#include "http/route.h"

/* The `owner` of each handler is a struct monitor_link. */
extern const struct http_route monitor_routes[];

#endif

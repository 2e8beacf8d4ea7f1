/*
 * /health/settled: readiness for an orchestrator, which both routes clients by
 * it and takes it as leave to restart the next node. On the main loop.
 */
#ifndef SERVER_MONITOR_SETTLED_H
#define SERVER_MONITOR_SETTLED_H

#include "http/route.h"

/* `owner` is a struct monitor_link. */
void health_settled(void *owner, const struct http_request *request);

#endif

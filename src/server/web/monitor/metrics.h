/*
 * GET /metrics. The manual lists the metrics in docs/monitoring.md.
 */
#ifndef SERVER_MONITOR_METRICS_H
#define SERVER_MONITOR_METRICS_H

#include "http/request.h"

/* An http_handler; `owner` is a struct monitor_link. */
void metrics_get(void *owner, const struct http_request *request);

#endif

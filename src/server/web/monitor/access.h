/*
 * Who may see the status page and the metrics.
 *
 * A client on this machine needs no login, and neither does a scraper in
 * monitor.metrics_networks. All others log in as an administrator, by HTTP's
 * Basic authentication, so every request is checked again and throttled.
 */
#ifndef SERVER_MONITOR_ACCESS_H
#define SERVER_MONITOR_ACCESS_H

#include "server/web/monitor/monitor_link.h"

enum access_resource {
	ACCESS_PAGE,
	ACCESS_PAGE_DATA,
	ACCESS_METRICS,
};

/* Calls `granted`, now or later, or else responds with a refusal. */
void access_check(struct monitor_link *link, const struct http_request *request,
		  enum access_resource resource, monitor_link_step *granted);

/* May the client send a password or token here? Also finds its address. */
bool access_takes_secrets(const struct monitor_link *link,
			  const struct http_request *request,
			  struct io_addr *client_r);

/* What a login needs to know about the client's proxy and encryption. */
struct io_proxied access_proxied(const struct monitor_link *link,
				 const struct http_request *request);

#endif

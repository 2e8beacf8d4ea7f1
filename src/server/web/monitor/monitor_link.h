/*
 * An administrator's HTTP connection: drives the host of its services over a
 * stream, on the main loop.
 */
#ifndef SERVER_MONITOR_LINK_H
#define SERVER_MONITOR_LINK_H

#include "http/host.h"
#include "http/route.h"
#include "io/net/stream.h"
#include "server/core/conn/admission.h"
#include "server/web/monitor/monitor.h"

struct monitor_link;

/* Continues a request that had to wait. It responds, now or later. */
typedef void monitor_link_step(struct monitor_link *link);

/* The `owner` of every handler in routes.h. */
struct monitor_link {
	struct list link; /* in monitor->links */
	struct monitor *monitor;
	struct io_stream *stream;
	struct http_host host;
	struct admission_ticket ticket;
	struct timer tick;
	bool above;       /* the client is behind with reading */
	unsigned options; /* of its listener: enum settings_listen_option */
	struct io_proxied proxied;

	/* Set by a handler that responds later: the connection has closed. */
	void (*abandon)(void *arg);
	void *abandon_arg;

	monitor_link_step *granted;  /* access.c */
	monitor_link_step *observed; /* observer.c */
	struct list waiting;         /* likewise */
};

/* An io_listener_accept; `arg` is a struct monitor_address. */
void monitor_link_accept(void *arg, struct io_loop *loop,
			 struct io_accepted *accepted);

/* The `open` of a service whose owner is the link. */
void *monitor_link_of(struct http_host *host);

/* http_exchange_read, from a handler or later. */
void monitor_link_read(struct monitor_link *link, uint64_t max);

/* Answers the current request, from its handler or later. */
void monitor_link_respond(struct monitor_link *link,
			  const struct http_response *response);

/* The same with plain text. */
void monitor_link_respond_text(struct monitor_link *link, unsigned status,
			       const char *text);

#endif

/*
 * A connection to the HTTP listener: drives an HTTP session over a stream, on
 * the main loop.
 */
#ifndef SERVER_MONITOR_LINK_H
#define SERVER_MONITOR_LINK_H

#include "http/session.h"
#include "io/stream.h"
#include "server/conn/admission.h"
#include "server/monitor/monitor.h"

/* The `owner` of every handler in routes.h. */
struct monitor_link {
	struct list link; /* in monitor->links */
	struct monitor *monitor;
	struct io_stream *stream;
	struct http_session *session;
	struct admission_ticket ticket;
	struct timer tick;
	bool above; /* the client is behind with reading */

	/* Set by a handler that responds later: the connection has closed. */
	void (*abandon)(void *arg);
	void *abandon_arg;
};

/* An io_listener_accept; `arg` is the monitor. */
void monitor_link_accept(void *arg, struct io_loop *loop,
			 struct io_accepted *accepted);

/* Answers the current request, from its handler or later. */
void monitor_link_respond(struct monitor_link *link,
			  const struct http_response *response);

#endif

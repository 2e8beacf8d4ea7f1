/*
 * A guest is another HTTP protocol on a DAV connection. Unlike a site
 * (dav_site.h) it gets a request at its head, and reads and answers it itself.
 */
#ifndef SERVER_DAV_DAV_GUEST_H
#define SERVER_DAV_DAV_GUEST_H

#include "http/exchange.h"

struct dav_gate;

struct dav_guest_state {
	bool is_busy;  /* the connection must not be freed */
	bool pauses;   /* it takes no input now */
	bool discards; /* input is read only to see the connection close */
	size_t memory;
};

/* It ends each of its waits with dialog_answer, whose `ask` is ignored. */
struct dav_guest {
	const char *protocol; /* for logs and metrics */
	bool (*has)(struct slice path);
	/* Before its first request. Returns the `visit` of the others. */
	void *(*arrive)(struct dav_gate *gate, struct http_exchange *exchange);
	struct http_exchange_ops http;
	struct dav_guest_state (*state)(const void *visit);
	void (*sent)(void *visit);
	/* `at_once`: the client or its login is gone. Else the node is
	 * stopping. */
	void (*stop)(void *visit, bool at_once);
	/* It is not busy. `gone` runs inside this call, or later. */
	void (*leave)(void *visit, void (*gone)(void *arg), void *arg);
};

#endif

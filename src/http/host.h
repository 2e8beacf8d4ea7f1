/*
 * Several services on one HTTP connection. The host gives each request to the
 * service that has its path. It does no I/O: its driver feeds `exchange`, and
 * asks the host what the services are doing.
 */
#ifndef HTTP_HOST_H
#define HTTP_HOST_H

#include "http/exchange.h"

#define HTTP_SERVICES_MAX 8 /* of a listener */

struct http_host;

enum http_input {
	HTTP_INPUT_AS_USUAL,
	HTTP_INPUT_PAUSED,
	HTTP_INPUT_DISCARDED, /* it is read only to see the connection close */
};

/*
 * Only `http` is required. The `owner` of all these is what `open` has returned
 * for the connection, or else the host.
 */
struct http_service_ops {
	const struct http_exchange_ops *http;
	/* Before the connection's first request to this service. */
	void *(*open)(struct http_host *host);
	/* The result of a wait: see http_host_answer. */
	void (*answer)(void *owner, void *result);
	void (*sent)(void *owner); /* the output has been taken */
	/* It waits for something, and the connection must not be freed. */
	bool (*is_busy)(const void *owner);
	enum http_input (*input)(const void *owner);
	size_t (*memory)(const void *owner); /* bytes that its request holds */
	/* `at_once`: the client or its login is gone. Else the node stops. */
	void (*stop)(void *owner, bool at_once);
	/* Frees `owner`, and then calls http_host_closed, at once or later. */
	void (*close)(void *owner);
};

struct http_service {
	const struct http_service_ops *ops;
	/* Not asked of a listener's last service, which gets all other paths.
	 */
	bool (*has)(struct http_host *host, struct slice path);
	const char *protocol; /* for logs and metrics; NULL: the listener's */
};

/* A part of the driver's struct, which the services find from it. */
struct http_host {
	struct http_exchange *exchange;
	const struct http_service *current; /* of the last request, or NULL */
	/* May be NULL. Runs at each head, once `current` is set. */
	void (*begin)(struct http_host *host);

	/* private */
	const struct http_service *const *services;
	void *owners[HTTP_SERVICES_MAX]; /* NULL: it has had no request */
	size_t chosen;
	void (*gone)(struct http_host *host);
};

/*
 * `host` is zeroed but for `begin`. `services` ends with NULL, and outlives it.
 * If no service reads bodies, a request that has one is the connection's last.
 */
void http_host_open(struct http_host *host,
		    const struct http_service *const *services,
		    struct clock *clock);

/* Passes `result` to the service of the current request. */
void http_host_answer(struct http_host *host, void *result);

/* The same functions as in http_service_ops, for all services together. */
void http_host_sent(struct http_host *host);
bool http_host_is_busy(const struct http_host *host);
enum http_input http_host_input(const struct http_host *host);
size_t http_host_memory(const struct http_host *host);

/* No further request is read. The current one ends as soon as it can. */
void http_host_stop(struct http_host *host, bool at_once);

/*
 * When it is not busy, or was never opened. `gone` may free the host, and runs
 * inside this call or later.
 */
void http_host_close(struct http_host *host,
		     void (*gone)(struct http_host *host));

/* For a service's `close`. */
void http_host_closed(struct http_host *host);

#endif

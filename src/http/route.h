/*
 * A table of paths and their handlers, for requests without a body.
 */
#ifndef HTTP_ROUTE_H
#define HTTP_ROUTE_H

#include "http/exchange.h"

/*
 * Must call http_exchange_respond once, before it returns or later. `request`
 * is borrowed until it returns or responds, whichever comes first.
 */
typedef void http_handler(void *owner, const struct http_request *request);

/* A route for GET serves HEAD too. A table ends with a zeroed row. */
struct http_route {
	const char *method;
	const char *path;
	http_handler *handler;
};

/* Calls the handler with `owner`, or responds with 404, 405 or 413. */
void http_route(struct http_exchange *exchange, const struct http_route *routes,
		void *owner, const struct http_request *request);

#endif

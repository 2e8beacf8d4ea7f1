/*
 * Finds the handler of a request (route.h).
 */
#include "http/route.h"

static bool serves(const struct http_route *route, struct slice method)
{
	if (slice_eq(method, SLICE_LIT("HEAD")))
		method = SLICE_LIT("GET");
	return slice_eq(method, slice_str(route->method));
}

/* 405 with the methods that the path has, or 404 if it has none. */
static void respond_no_route(struct http_exchange *exchange,
			     const struct http_route *routes, struct slice path)
{
	struct http_field allow = { .name = SLICE_LIT("Allow") };
	struct buf methods = { 0 };

	for (const struct http_route *at = routes; at->path; at++)
		if (slice_eq(path, slice_str(at->path)))
			buf_printf(&methods, "%s%s%s", methods.len ? ", " : "",
				   at->method,
				   serves(at, SLICE_LIT("HEAD")) ? ", HEAD"
								 : "");
	allow.value = buf_slice(&methods);
	http_exchange_respond(exchange,
			      &(struct http_response){
				      .status = methods.len ? 405 : 404,
				      .fields = &allow,
				      .field_count = methods.len > 0,
			      });
	buf_fini(&methods);
}

void http_route(struct http_exchange *exchange, const struct http_route *routes,
		void *owner, const struct http_request *request)
{
	const struct http_route *route = routes;

	while (route->path &&
	       !(slice_eq(request->path, slice_str(route->path)) &&
		 serves(route, request->method)))
		route++;
	if (!route->path)
		respond_no_route(exchange, routes, request->path);
	else if (request->has_body)
		http_exchange_respond(exchange,
				      &(struct http_response){ .status = 413 });
	else
		route->handler(owner, request);
}

/*
 * The state of one request, for api_call.c and api_login.c.
 */
#ifndef SERVER_API_CALL_IMPL_H
#define SERVER_API_CALL_IMPL_H

#include "node/flow/flow.h"
#include "server/admin/admin.h"
#include "server/web/api/api.h"
#include "server/web/api/api_login.h"
#include "server/web/api/api_result.h"

struct api_call {
	struct list entry; /* in api->calls */
	struct api *api;
	struct flow flow; /* its owner is the call */
	struct client client;

	struct monitor_link *link; /* NULL: it has its response, or is closed */
	const struct http_request *request; /* valid while there is a link */
	const struct api_route *route;
	struct buf allow; /* without a route: the methods of the path */
	/*
	 * Once the token is checked: "api:" and its name, or "admin:" and the
	 * user. While a login opens: "login:" and the client's address.
	 */
	struct buf name;
	struct buf domain;
	struct api_login login;
	bool awaits_body;
	struct buf body;
	json_t *args;

	struct admin_caller caller; /* once the arguments are checked */
	struct arena arena;         /* of its actor */
	struct admin_sink sink;
	struct api_result result;
	struct buf why;
};

/* Responds with `body`, which it takes over, and ends the steps. */
must_use struct flow_next api_call_succeed(struct api_call *call, json_t *body);

/* Responds with `call->why` followed by `text`, and ends the steps. */
must_use struct flow_next api_call_fail(struct api_call *call, unsigned status,
					enum err err, const char *text);

#endif

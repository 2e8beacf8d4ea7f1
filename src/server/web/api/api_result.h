/*
 * Turns the result of a command into the body of a response: only the fields
 * that the route lists, only what the token may see, and one page of a list.
 */
#ifndef SERVER_API_RESULT_H
#define SERVER_API_RESULT_H

#include <jansson.h>

#include "server/admin/admin_order.h"
#include "server/web/api/api_route.h"

struct api_result {
	const struct api_route *route;
	struct slice domain; /* of the token; borrowed */
	json_t *after;       /* the cursor, or NULL */
	size_t limit;
	json_t *items; /* one more than the limit, if another page follows */
	struct admin_order order;
	json_t *keys; /* of those items, if there is an order */
};

/*
 * Also gives `args` what no client can: the route's fixed arguments, and the
 * limit and the domain for admin_list.h.
 */
void api_result_init(struct api_result *result, const struct api_route *route,
		     struct slice domain, json_t *args);

/* Also for a zeroed one. */
void api_result_fini(struct api_result *result);

/* Takes items that the command sends before its result. */
void api_result_add(struct api_result *result, const json_t *items);

/* A new object. NULL: the list of an API_SINGLE route is empty. */
json_t *api_result_finish(struct api_result *result, const json_t *from);

#endif

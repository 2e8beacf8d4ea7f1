/*
 * The table of routes (proxy/routes.h) for people.
 */
#include "proxy/routes.h"
#include "server/admin/admin_call.h"

void admin_routes(struct admin_call *call)
{
	struct buf *text = admin_buf(call);

	proxy_routes_print(text);
	admin_ok(call, FIELDS("routes", buf_slice(text)));
}

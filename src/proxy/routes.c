/*
 * The routing table.
 */
#include "proxy/routes.h"

#include "base/panic.h"

static const char *const names[] = {
	[PROXY_HERE] = "here",
	[PROXY_FLOW] = "flow",
	[PROXY_MAILBOX] = "mailbox's group",
	[PROXY_SELECTED] = "selected",
	[PROXY_SEVERAL] = "several",
};

static const enum proxy_route routes[] = {
#define X(name, parse, run, states, literals, uid, updates, hangup, route) \
	PROXY_##route,
	IMAP_COMMAND_LIST(X)
#undef X
};

static const enum proxy_way ways[] = {
#define X(name, way, ...) PROXY_WAY_##way,
	IMAP_ASK_TABLE(X)
#undef X
};

enum proxy_route proxy_route_of(enum imap_kind kind)
{
	MUST((size_t)kind < ARRAY_LEN(routes));
	return routes[kind];
}

const char *proxy_route_name(enum proxy_route route)
{
	return names[route];
}

enum proxy_way proxy_way_of(enum imap_ask_kind kind)
{
	MUST((size_t)kind < ARRAY_LEN(ways));
	return ways[kind];
}

static const enum imap_kind kinds[] = {
#define X(name, ...) IMAP_##name,
	IMAP_COMMAND_LIST(X)
#undef X
};

void proxy_routes_print(struct buf *out)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		buf_printf(out, "%-12s  %s\n", imap_kind_name(kinds[i]),
			   proxy_route_name(proxy_route_of(kinds[i])));
}

/*
 * Opens and closes the listeners of the REST API (api.h).
 */
#include "server/web/api/api.h"

#include "base/mem.h"
#include "base/panic.h"
#include "node/core/node.h"
#include "server/admin/admin_command.h"
#include "server/web/admin/admin_site.h"
#include "server/web/api/api_call.h"
#include "server/web/api/api_route.h"
#include "server/core/conn/server.h"
#include "server/web/monitor/monitor_link.h"

/* Read-only tokens and the audit log both rely on this. */
static void check_routes(void)
{
	for (const struct api_route *route = api_routes; route->id; route++) {
		const struct admin_command *command =
			admin_command_find(route->command);
		unsigned reads = ADMIN_READS |
				 (route->in ? 0 : ADMIN_READS_WITHOUT_QUOTA);

		MUST(command || route->login);
		(void)api_route_inputs(route); /* panics at an unknown one */
		if (route->login)
			continue;
		MUST((api_route_only_reads(route) &&
		      !(route->flags & API_AUDITED)) ==
		     ((command->flags & reads) != 0));
	}
}

static const struct http_service_ops ops = { .http = &api_call_ops,
					     .open = monitor_link_of };
static const struct http_service calls = { .ops = &ops };
static const struct http_service *const services[] = { &admin_site, &calls,
						       NULL };

enum err api_open(struct node *node, struct buf *why)
{
	struct api *api = mem_zalloc(1, sizeof(*api));
	enum err err;

	check_routes();
	node->server->api = api;
	list_init(&api->calls);
	for (size_t i = 0; i < ARRAY_LEN(api->listeners); i++)
		api->listeners[i] = monitor_new(node, services);
	err = monitor_listen(api->listeners[0], "api", &node->settings->api, 0,
			     why);
	if (err)
		return err;
	return monitor_listen(api->listeners[1], "apis", &node->settings->apis,
			      SETTINGS_TLS, why);
}

bool api_drain(struct api *api)
{
	bool drained = api->call_count == 0;

	for (size_t i = 0; i < ARRAY_LEN(api->listeners); i++)
		drained &= monitor_drain(api->listeners[i]);
	return drained;
}

void api_free(struct api **apip)
{
	struct api *api = *apip;

	*apip = NULL;
	MUST(api->call_count == 0);
	for (size_t i = 0; i < ARRAY_LEN(api->listeners); i++)
		monitor_free(&api->listeners[i]);
	buf_fini(&api->openapi);
	mem_free(api);
}

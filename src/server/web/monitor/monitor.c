/*
 * Opens and closes the HTTP listener (monitor.h).
 */
#include "server/web/monitor/monitor.h"

#include "base/mem.h"
#include "base/panic.h"
#include "node/core/node.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/listen.h"
#include "server/core/conn/server.h"
#include "server/web/monitor/monitor_link.h"
#include "server/web/monitor/nginx_auth.h"
#include "server/web/monitor/observer.h"
#include "server/web/monitor/routes.h"

enum err monitor_reload(struct monitor *monitor, struct buf *why)
{
	const char *path = monitor->node->settings->nginx_secret_file;

	return path ? nginx_secret_read(path, why, &monitor->secret_hash)
		    : ERR_NONE;
}

struct monitor *monitor_new(struct node *node,
			    const struct http_service *const *services)
{
	struct monitor *monitor = mem_zalloc(1, sizeof(*monitor));
	unsigned files = capacity_of(node)->monitor_files;
	/* The other half is for connections that arrive or were evicted. */
	const struct admission_limits limits = {
		.connections = files / 2,
		.per_address = files,
	};

	monitor->node = node;
	monitor->services = services;
	monitor->connections = admission_new(&limits);
	atomic_store(&monitor->gate.max, files);
	list_init(&monitor->links);
	return monitor;
}

enum err monitor_listen(struct monitor *monitor, const char *name,
			const struct settings_listen *listen, unsigned options,
			struct buf *why)
{
	struct listen_service service = {
		.name = name,
		.listen = listen,
		.accept = monitor_link_accept,
		.gate = &monitor->gate,
		.loops = &monitor->node->main,
		.loop_count = 1,
	};
	enum err err = ERR_NONE;

	for (unsigned i = 0; i < listen->count && !err; i++) {
		monitor->addresses[i] = (struct monitor_address){
			.monitor = monitor,
			.options = listen->options[i] | options,
		};
		service.arg = &monitor->addresses[i];
		err = listen_open(monitor->node, &service, i, why,
				  &monitor->listeners[i]);
		monitor->listener_count += !err;
	}
	return err;
}

static void on_head(void *owner, const struct http_request *request)
{
	struct monitor_link *link = owner;

	http_route(link->host.exchange, monitor_routes, owner, request);
}

static const struct http_exchange_ops requests = { .head = on_head };
static const struct http_service_ops ops = { .http = &requests,
					     .open = monitor_link_of };
static const struct http_service paths = { .ops = &ops };

enum err monitor_open(struct node *node, struct buf *why)
{
	static const struct http_service *const services[] = { &paths, NULL };
	struct monitor *monitor = monitor_new(node, services);
	enum err err = monitor_reload(monitor, why);

	node->server->monitor = monitor;
	if (!err)
		err = monitor_listen(monitor, "monitor",
				     &node->settings->monitor, 0, why);
	if (monitor->listener_count > 0)
		monitor->observer = observer_new(node);
	return err;
}

bool monitor_drain(struct monitor *monitor)
{
	if (monitor->listener_count == 0)
		return true;
	if (monitor->closed)
		return atomic_load(&monitor->gate.open) == 0 &&
		       monitor->logins == 0;
	monitor->closed = true;
	if (monitor->observer)
		observer_stop(monitor->observer);
	for (unsigned i = 0; i < monitor->listener_count; i++)
		io_listener_close(monitor->listeners[i]);
	LIST_FOREACH (&monitor->links, it)
		io_stream_abort(
			LIST_ENTRY(it, struct monitor_link, link)->stream,
			ERR_UNAVAILABLE);
	return false;
}

void monitor_free(struct monitor **monitorp)
{
	struct monitor *monitor = *monitorp;

	*monitorp = NULL;
	MUST(list_empty(&monitor->links) && monitor->logins == 0);
	for (unsigned i = 0; i < monitor->listener_count; i++)
		io_listener_free(&monitor->listeners[i]);
	if (monitor->observer)
		observer_free(&monitor->observer);
	admission_free(&monitor->connections);
	mem_free(monitor);
}

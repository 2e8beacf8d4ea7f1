/*
 * Chooses the service of each request, and keeps each service's state for the
 * life of the connection (host.h).
 */
#include "http/host.h"

#include "base/panic.h"

static const struct http_service_ops *ops_at(const struct http_host *host,
					     size_t index)
{
	return host->services[index]->ops;
}

/* ---- requests ---- */

static void on_head(void *owner, const struct http_request *request)
{
	struct http_host *host = owner;
	const struct http_service_ops *ops;
	size_t i = 0;

	while (host->services[i + 1] &&
	       !host->services[i]->has(host, request->path))
		i++;
	host->chosen = i;
	host->current = host->services[i];
	ops = host->current->ops;
	if (host->begin)
		host->begin(host);
	if (!host->owners[i])
		host->owners[i] = ops->open ? ops->open(host) : host;
	ops->http->head(host->owners[i], request);
}

static void on_data(void *owner, struct slice data)
{
	struct http_host *host = owner;

	host->current->ops->http->data(host->owners[host->chosen], data);
}

static void on_end(void *owner)
{
	struct http_host *host = owner;

	host->current->ops->http->end(host->owners[host->chosen]);
}

static void on_failed(void *owner, unsigned status)
{
	struct http_host *host = owner;

	host->current->ops->http->failed(host->owners[host->chosen], status);
}

void http_host_open(struct http_host *host,
		    const struct http_service *const *services,
		    struct clock *clock)
{
	static const struct http_exchange_ops heads = { .head = on_head };
	static const struct http_exchange_ops bodies = { on_head, on_data,
							 on_end, on_failed };
	const struct http_exchange_ops *ops = &heads;

	MUST(services[0]);
	for (size_t i = 0; services[i]; i++) {
		MUST(i < HTTP_SERVICES_MAX);
		if (services[i]->ops->http->data)
			ops = &bodies;
	}
	host->services = services;
	host->exchange = http_exchange_new(ops, host, clock);
}

/* ---- for the driver ---- */

void http_host_answer(struct http_host *host, void *result)
{
	if (host->current->ops->answer)
		host->current->ops->answer(host->owners[host->chosen], result);
}

void http_host_sent(struct http_host *host)
{
	if (host->current && host->current->ops->sent)
		host->current->ops->sent(host->owners[host->chosen]);
}

bool http_host_is_busy(const struct http_host *host)
{
	for (size_t i = 0; host->services[i]; i++)
		if (host->owners[i] && ops_at(host, i)->is_busy &&
		    ops_at(host, i)->is_busy(host->owners[i]))
			return true;
	return false;
}

enum http_input http_host_input(const struct http_host *host)
{
	if (!host->current || !host->current->ops->input)
		return HTTP_INPUT_AS_USUAL;
	return host->current->ops->input(host->owners[host->chosen]);
}

size_t http_host_memory(const struct http_host *host)
{
	size_t bytes = http_exchange_output(host->exchange)->cap;

	for (size_t i = 0; host->services[i]; i++)
		if (host->owners[i] && ops_at(host, i)->memory)
			bytes += ops_at(host, i)->memory(host->owners[i]);
	return bytes;
}

void http_host_stop(struct http_host *host, bool at_once)
{
	http_exchange_finish(host->exchange);
	for (size_t i = 0; host->services[i]; i++)
		if (host->owners[i] && ops_at(host, i)->stop)
			ops_at(host, i)->stop(host->owners[i], at_once);
}

/* ---- the end: the services close one after the other ---- */

void http_host_closed(struct http_host *host)
{
	for (size_t i = 0; i < HTTP_SERVICES_MAX; i++) {
		void *owner = host->owners[i];

		host->owners[i] = NULL;
		if (owner && ops_at(host, i)->close) {
			ops_at(host, i)->close(owner);
			return;
		}
	}
	host->gone(host);
}

void http_host_close(struct http_host *host,
		     void (*gone)(struct http_host *host))
{
	if (host->exchange) {
		MUST(!http_host_is_busy(host));
		http_exchange_free(&host->exchange);
	}
	host->gone = gone;
	http_host_closed(host);
}

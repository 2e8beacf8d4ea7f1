/*
 * From a listen address and its options to a listener (listen.h).
 */
#include "server/conn/listen.h"

#include "base/log.h"
#include "node/core/node.h"

enum err listen_open(const struct node *node,
		     const struct listen_service *service, unsigned index,
		     struct buf *why, struct io_listener **listener_r)
{
	const struct settings_proxy *proxies = &node->settings->proxy;
	const char *address = service->listen->addresses[index];
	const struct settings_socket *file = &service->listen->sockets[index];
	unsigned options = service->listen->options[index];
	const struct io_proxy_config proxy = {
		.name = service->name,
		.trusted = proxies->trusted.at,
		.trusted_count = proxies->trusted.count,
		.timeout_ms = proxies->timeout_ms,
		.tls_offloaded = options & SETTINGS_TLS_OFFLOADED,
	};
	struct io_listener_config config = {
		.fd = -1,
		.mode = file->mode ? file->mode : 0660,
		.has_owner = file->has_owner,
		.has_group = file->has_group,
		.owner = file->owner,
		.group = file->group,
		.gate = service->gate,
		.refuses = service->refuses,
		.proxy = options & SETTINGS_PROXY_PROTOCOL ? &proxy : NULL,
		.accept = service->accept,
		.arg = service->arg,
	};
	const char *note = config.proxy ? " (PROXY protocol)" : "";
	enum err err = settings_place(address, &config.place);

	if (err) {
		buf_printf(why, "listen address \"%s\": %s", address,
			   err_text(err));
		return err;
	}
	err = io_listener_open(node->main, service->loops, service->loop_count,
			       &config, why, listener_r);
	if (err)
		return err;
	if (config.place.local)
		LOG_INFO("%s listens on %s%s", service->name, config.place.host,
			 note);
	else
		LOG_INFO("%s listens on %s:%u%s", service->name,
			 config.place.host[0] ? config.place.host : "*",
			 io_listener_port(*listener_r), note);
	return ERR_NONE;
}

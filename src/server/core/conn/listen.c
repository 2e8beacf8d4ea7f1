/*
 * From a listen address and its options to a listener (listen.h).
 */
#include "server/core/conn/listen.h"

#include "base/log.h"
#include "io/user.h"
#include "node/settings/jmap_settings.h"
#include "node/core/node.h"

/* Fills in the place, and the owner and mode of a Unix socket. */
static enum err locate(const struct settings_listen *listen, unsigned index,
		       struct buf *why, struct io_listener_config *config)
{
	const struct settings_socket *file = &listen->sockets[index];
	const char *address = listen->addresses[index];
	enum err err = settings_place(address, &config->place);

	if (err)
		buf_printf(why, "listen address \"%s\": %s", address,
			   err_text(err));
	config->fd = -1;
	config->mode = file->mode ? file->mode : 0660;
	config->has_owner = file->has_owner;
	config->has_group = file->has_group;
	config->owner = file->owner;
	config->group = file->group;
	return err;
}

enum err listen_reserve(const struct settings *settings,
			const struct settings_listen *listen,
			const struct io_user *user, struct buf *why)
{
	for (unsigned i = 0; i < listen->count; i++) {
		struct io_listener_config config = { 0 };
		enum err err = locate(listen, i, why, &config);

		if (!config.has_owner)
			config.owner = user->uid;
		if (!config.has_group)
			config.group = user->gid;
		config.has_owner = config.has_group = true;
		if (!err && !jmap_settings_borrow(settings, listen, i))
			err = io_listener_reserve(&config, why);
		if (err)
			return err;
	}
	return ERR_NONE;
}

enum err listen_open(const struct node *node,
		     const struct listen_service *service, unsigned index,
		     struct buf *why, struct io_listener **listener_r)
{
	const struct settings_proxy *proxies = &node->settings->proxy;
	unsigned options = service->listen->options[index];
	const struct io_proxy_config proxy = {
		.name = service->name,
		.trusted = proxies->trusted.at,
		.trusted_count = proxies->trusted.count,
		.timeout_ms = proxies->timeout_ms,
		.tls_offloaded = options & SETTINGS_TLS_OFFLOADED,
	};
	struct io_listener_config config = {
		.gate = service->gate,
		.refuses = service->refuses,
		.proxy = options & SETTINGS_PROXY_PROTOCOL ? &proxy : NULL,
		.accept = service->accept,
		.arg = service->arg,
	};
	const char *note = config.proxy ? " (PROXY protocol)" : "";
	enum err err = locate(service->listen, index, why, &config);

	if (err)
		return err;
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

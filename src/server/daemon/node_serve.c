/*
 * The table of client listeners, and the listener for other nodes.
 */
#include "server/daemon/node_serve.h"

#include <stddef.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "node/settings/jmap_settings.h"
#include "node/core/node_peers.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/listen.h"
#include "server/daemon/daemon_impl.h"
#include "server/daemon/http_services.h"
#include "server/protocols/dav/dav_link.h"
#include "server/protocols/imap/imap_service.h"
#include "server/protocols/lmtp/lmtp_service.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/protocols/managesieve/managesieve_link.h"
#include "server/protocols/mta/mta_service.h"
#include "server/protocols/mupdate/mupdate_service.h"
#include "server/protocols/pop3/pop3_link.h"
#include "server/core/settings/settings_watch.h"

/* A protocol on the addresses of one setting. Only `accept` is required. */
struct protocol {
	const char *name;
	size_t setting;             /* offset of its struct settings_listen */
	io_listener_accept *accept; /* `arg` is the server */
	io_listener_accept *accept_tls; /* for addresses with the option tls */
	io_listener_accept *accept_shared; /* for those that JMAP has too */

	/* Its state, which exists even if it has no address. */
	void (*open)(struct server *server);
	void (*configure)(struct server *server); /* also after a reload */
	void (*close)(struct server *server);

	/* For a protocol that refuses connections at times. */
	bool (*starts_closed)(const struct node *node);
	void (*bound)(struct node *node, struct io_listener **listeners,
		      unsigned count, bool closed);
	void (*unbind)(struct node *node);
};

/* A new protocol is one row. Listeners open in this order. */
static const struct protocol protocols[] = {
	{
		.name = "imap",
		.setting = offsetof(struct settings, imap),
		.accept = imap_service_accept,
		.open = imap_service_open,
		.configure = imap_service_configure,
		.close = imap_service_close,
	},
	{
		.name = "imaps",
		.setting = offsetof(struct settings, imaps),
		.accept = imap_service_accept_tls,
	},
	{
		.name = "pop3",
		.setting = offsetof(struct settings, pop3),
		.accept = pop3_accept,
	},
	{
		.name = "pop3s",
		.setting = offsetof(struct settings, pop3s),
		.accept = pop3_accept_tls,
	},
	{
		.name = "sieve",
		.setting = offsetof(struct settings, managesieve),
		.accept = managesieve_accept,
	},
	{
		.name = "dav",
		.setting = offsetof(struct settings, dav),
		.accept = dav_accept,
		.accept_shared = dav_jmap_accept,
		.open = dav_service_open,
	},
	{
		.name = "davs",
		.setting = offsetof(struct settings, davs),
		.accept = dav_accept_tls,
		.accept_shared = dav_jmap_accept_tls,
	},
	{
		.name = "jmap",
		.setting = offsetof(struct settings, jmap),
		.accept = jmap_accept,
	},
	{
		.name = "jmaps",
		.setting = offsetof(struct settings, jmaps),
		.accept = jmap_accept_tls,
	},
	{
		.name = "acme",
		.setting = offsetof(struct settings, acme),
		.accept = acme_accept,
	},
	{
		.name = "lmtp",
		.setting = offsetof(struct settings, lmtp),
		.accept = lmtp_service_accept,
		.open = lmtp_service_open,
		.configure = lmtp_service_configure,
		.close = lmtp_service_close,
	},
	{
		.name = "auth",
		.setting = offsetof(struct settings, auth),
		.accept = mta_auth_accept,
		.accept_tls = mta_auth_accept_tls,
	},
	{
		.name = "socketmap",
		.setting = offsetof(struct settings, socketmap),
		.accept = mta_socketmap_accept,
		.accept_tls = mta_socketmap_accept_tls,
	},
	{
		.name = "policy",
		.setting = offsetof(struct settings, policy),
		.accept = mta_policy_accept,
		.accept_tls = mta_policy_accept_tls,
	},
	{
		.name = "mupdate",
		.setting = offsetof(struct settings, mupdate),
		.accept = mupdate_service_accept,
		.open = mupdate_service_open,
		.configure = mupdate_service_configure,
		.close = mupdate_service_close,
		.starts_closed = mupdate_gate_starts_closed,
		.bound = mupdate_gate_begin,
		.unbind = mupdate_gate_stop,
	},
};

static const struct settings_listen *
addresses_of(const struct protocol *protocol, const struct settings *settings)
{
	return (const void *)((const char *)settings + protocol->setting);
}

unsigned node_address_count(const struct settings *settings)
{
	unsigned count = settings->cluster.count;

	for (size_t i = 0; i < ARRAY_LEN(protocols); i++)
		count += addresses_of(&protocols[i], settings)->count;
	return count;
}

/* ---- the state of the protocols ---- */

static void configure_protocols(struct node *node)
{
	for (size_t i = 0; i < ARRAY_LEN(protocols); i++)
		if (protocols[i].configure)
			protocols[i].configure(node->server);
}

static void on_reloaded(void *arg, const struct node_event *event)
{
	struct node *node = arg;

	if (event->kind == NODE_EVENT_SETTINGS_CHANGED ||
	    node->settings != event->reload.before)
		configure_protocols(node);
}

void node_protocols_open(struct node *node)
{
	mail_service_open(node->server);
	for (size_t i = 0; i < ARRAY_LEN(protocols); i++)
		if (protocols[i].open)
			protocols[i].open(node->server);
	configure_protocols(node);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, on_reloaded, node);
	node_subscribe(&node->events, NODE_EVENT_SETTINGS_CHANGED, on_reloaded,
		       node);
}

void node_protocols_close(struct node *node)
{
	for (size_t i = 0; i < ARRAY_LEN(protocols); i++)
		if (protocols[i].close)
			protocols[i].close(node->server);
	mail_service_close(node->server);
}

/* ---- listeners ---- */

static enum err listen_all(struct node *node,
			   const struct listen_service *service,
			   struct buf *why)
{
	struct server *server = node->server;

	for (unsigned i = 0; i < service->listen->count; i++) {
		enum err err;

		if (jmap_settings_borrow(node->settings, service->listen, i)) {
			LOG_INFO("%s shares %s with DAV", service->name,
				 service->listen->addresses[i]);
			continue;
		}
		MUST(server->listener_count < server->address_count);
		err = listen_open(node, service, i, why,
				  &server->listeners[server->listener_count]);
		if (err)
			return err;
		server->listener_count++;
	}
	return ERR_NONE;
}

enum err node_listen_nodes(struct node *node, struct buf *why)
{
	struct io_loop *loops[] = { peers_bulk_loop(node->peers) };
	const struct listen_service service = {
		.name = "cluster",
		.listen = &node->settings->cluster,
		.accept = node_peers_accept,
		.arg = node,
		.loops = loops,
		.loop_count = 1,
	};
	enum err err;

	if (daemon_of(node)->listens_for_nodes) /* since its bootstrap began */
		return ERR_NONE;
	err = listen_all(node, &service, why);
	if (err)
		node_unlisten(node);
	daemon_of(node)->listens_for_nodes = !err;
	return err;
}

static enum err listen_protocol(struct node *node,
				const struct protocol *protocol,
				struct buf *why)
{
	struct server *server = node->server;
	const struct listen_service service = {
		.name = protocol->name,
		.listen = addresses_of(protocol, node->settings),
		.accept = protocol->accept,
		.accept_tls = protocol->accept_tls,
		.accept_shared = protocol->accept_shared,
		.arg = server,
		.gate = &server->capacity->gate,
		.loops = server->io_loops,
		.loop_count = server->loop_count,
		.refuses = protocol->starts_closed &&
			   protocol->starts_closed(node),
	};
	unsigned first = server->listener_count;
	enum err err = listen_all(node, &service, why);

	if (!err && protocol->bound)
		protocol->bound(node, &server->listeners[first],
				server->listener_count - first,
				service.refuses);
	return err;
}

/* ---- all together ---- */

enum err node_listen_clients(struct node *node, struct buf *why)
{
	enum err err = ERR_NONE;

	settings_watch_refresh(node->server->settings_watch);
	capacity_start(capacity_of(node));
	for (size_t i = 0; i < ARRAY_LEN(protocols) && !err; i++)
		err = listen_protocol(node, &protocols[i], why);
	if (err)
		node_unlisten(node);
	node->server->listening = !err;
	return err;
}

enum err node_listen(struct node *node, struct buf *why)
{
	enum err err = node_listen_nodes(node, why);

	return err ? err : node_listen_clients(node, why);
}

void node_unlisten(struct node *node)
{
	struct daemon *daemon = daemon_of(node);

	for (size_t i = 0; i < ARRAY_LEN(protocols); i++)
		if (protocols[i].unbind)
			protocols[i].unbind(node);
	capacity_stop(capacity_of(node));
	for (unsigned i = 0; i < node->server->listener_count && !daemon->deaf;
	     i++)
		io_listener_close(node->server->listeners[i]);
	daemon->deaf = true;
	node->server->listening = false;
}

void node_unlisten_free(struct node *node)
{
	for (unsigned i = 0; i < node->server->listener_count; i++)
		io_listener_free(&node->server->listeners[i]);
	node->server->listener_count = 0;
}

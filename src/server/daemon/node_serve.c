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
#include "server/protocols/imap/imap_link.h"
#include "server/protocols/imap/imap_service.h"
#include "server/protocols/lmtp/lmtp_link.h"
#include "server/protocols/lmtp/lmtp_service.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/protocols/managesieve/managesieve_link.h"
#include "server/protocols/mta/mta_service.h"
#include "server/protocols/mupdate/mupdate_link.h"
#include "server/protocols/mupdate/mupdate_service.h"
#include "server/protocols/pop3/pop3_link.h"
#include "server/core/settings/settings_watch.h"

/* Whether a connection begins with the handshake. */
enum tls_first {
	TLS_FIRST_NEVER,
	TLS_FIRST_ALWAYS,
	TLS_FIRST_BY_OPTION, /* at addresses with the option tls */
};

/* A protocol on the addresses of one setting. Only `accept` is required. */
struct protocol {
	const char *name;
	size_t setting; /* offset of its struct settings_listen */
	listen_accept *accept;
	listen_accept *accept_shared; /* for addresses that JMAP has too */
	enum tls_first tls_first;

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
		.accept = imap_link_accept,
		.open = imap_service_open,
		.configure = imap_service_configure,
		.close = imap_service_close,
	},
	{
		.name = "imaps",
		.setting = offsetof(struct settings, imaps),
		.accept = imap_link_accept,
		.tls_first = TLS_FIRST_ALWAYS,
	},
	{
		.name = "pop3",
		.setting = offsetof(struct settings, pop3),
		.accept = pop3_accept,
	},
	{
		.name = "pop3s",
		.setting = offsetof(struct settings, pop3s),
		.accept = pop3_accept,
		.tls_first = TLS_FIRST_ALWAYS,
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
		.accept = dav_accept,
		.tls_first = TLS_FIRST_ALWAYS,
		.accept_shared = dav_jmap_accept,
	},
	{
		.name = "jmap",
		.setting = offsetof(struct settings, jmap),
		.accept = jmap_accept,
	},
	{
		.name = "jmaps",
		.setting = offsetof(struct settings, jmaps),
		.accept = jmap_accept,
		.tls_first = TLS_FIRST_ALWAYS,
	},
	{
		.name = "acme",
		.setting = offsetof(struct settings, acme),
		.accept = acme_accept,
	},
	{
		.name = "lmtp",
		.setting = offsetof(struct settings, lmtp),
		.accept = lmtp_link_accept,
		.open = lmtp_service_open,
		.configure = lmtp_service_configure,
		.close = lmtp_service_close,
	},
	{
		.name = "auth",
		.setting = offsetof(struct settings, auth),
		.accept = mta_auth_accept,
		.tls_first = TLS_FIRST_BY_OPTION,
	},
	{
		.name = "socketmap",
		.setting = offsetof(struct settings, socketmap),
		.accept = mta_socketmap_accept,
		.tls_first = TLS_FIRST_BY_OPTION,
	},
	{
		.name = "policy",
		.setting = offsetof(struct settings, policy),
		.accept = mta_policy_accept,
		.tls_first = TLS_FIRST_BY_OPTION,
	},
	{
		.name = "mupdate",
		.setting = offsetof(struct settings, mupdate),
		.accept = mupdate_link_accept,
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

/* How the clients of one address are served: the argument of its listener. */
struct entrance {
	struct server *server;
	listen_accept *accept;
	bool tls_first;
};

static void on_client(void *arg, struct io_loop *io,
		      struct io_accepted *accepted)
{
	const struct entrance *entrance = arg;
	const struct server *server = entrance->server;
	struct server_loop *loop = server_loop_of(server, io);

	if (loop->stop)
		io_accepted_drop(accepted);
	else
		entrance->accept(loop, accepted,
				 entrance->tls_first ? server->tls : NULL);
}

/* For the next listener, which is at the protocol's address `index`. */
static struct entrance *make_entrance(struct node *node,
				      const struct protocol *protocol,
				      unsigned index)
{
	const struct settings_listen *listen =
		addresses_of(protocol, node->settings);
	struct daemon *daemon = daemon_of(node);
	struct server *server = node->server;
	struct entrance *entrance;

	if (!daemon->entrances)
		daemon->entrances =
			mem_zalloc(server->address_count, sizeof(*entrance));
	entrance = &daemon->entrances[server->listener_count];
	*entrance = (struct entrance){
		.server = server,
		.accept = jmap_settings_share(node->settings, listen, index)
				  ? protocol->accept_shared
				  : protocol->accept,
		.tls_first = protocol->tls_first == TLS_FIRST_ALWAYS ||
			     (protocol->tls_first == TLS_FIRST_BY_OPTION &&
			      (listen->options[index] & SETTINGS_TLS)),
	};
	return entrance;
}

/* `protocol` is NULL for the listeners of other nodes. */
static enum err listen_all(struct node *node, struct listen_service *service,
			   const struct protocol *protocol, struct buf *why)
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
		if (protocol)
			service->arg = make_entrance(node, protocol, i);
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
	struct listen_service service = {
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
	err = listen_all(node, &service, NULL, why);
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
	struct listen_service service = {
		.name = protocol->name,
		.listen = addresses_of(protocol, node->settings),
		.accept = on_client,
		.gate = &server->capacity->gate,
		.loops = server->io_loops,
		.loop_count = server->loop_count,
		.refuses = protocol->starts_closed &&
			   protocol->starts_closed(node),
	};
	unsigned first = server->listener_count;
	enum err err = listen_all(node, &service, protocol, why);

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
	mem_free(daemon_of(node)->entrances);
	daemon_of(node)->entrances = NULL;
}

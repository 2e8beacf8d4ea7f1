/*
 * Makes the session loops of a node and passes the node's events on to them.
 */
#include "server/core/conn/server.h"

#include "base/mem.h"
#include "base/panic.h"
#include "node/core/node.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/loop.h"
#include "server/core/conn/password_cache.h"

static void on_mail_applied(void *arg, const struct node_event *event)
{
	const struct server *server = arg;

	for (unsigned i = 0; i < server->loop_count; i++)
		server_loop_publish_for(server->loops[i], event->mailboxes.ids,
					event->mailboxes.readers,
					event->mailboxes.count);
}

/* Sessions that idle on the replica must look for another one. */
static void on_replica_lost(void *arg,
			    const struct node_event *event unused_arg)
{
	const struct server *server = arg;

	for (unsigned i = 0; i < server->loop_count; i++)
		server_loop_publish_all(server->loops[i]);
}

static void on_names_changed(void *arg, const struct node_event *event)
{
	const struct server *server = arg;

	for (unsigned i = 0; i < server->loop_count; i++) {
		server_loop_publish_rights(server->loops[i],
					   event->mailboxes.ids,
					   event->mailboxes.count);
		server_loop_publish_names(server->loops[i]);
	}
}

static void on_reloaded(void *arg, const struct node_event *event unused_arg)
{
	const struct server *server = arg;

	capacity_reload(server->capacity);
	password_cache_reload(server->node);
}

void server_init(struct server *server, struct node *node, unsigned loop_count)
{
	struct node_events *events = &node->events;

	MUST(loop_count > 0 && loop_count <= SERVER_LOOPS_MAX);
	node->server = server;
	server->node = node;
	server->loop_count = loop_count;
	node->random->fill(node->random, server->fake_secret,
			   sizeof(server->fake_secret));
	server->listeners =
		mem_zalloc(server->address_count, sizeof(struct io_listener *));
	server->capacity = capacity_new(node);
	server->passwords = password_cache_new(node);
	for (unsigned i = 0; i < loop_count; i++) {
		server->loops[i] = server_loop_new(node, i);
		server->io_loops[i] = server->loops[i]->io;
	}
	node_subscribe(events, NODE_EVENT_RELOADED, on_reloaded, server);
	node_subscribe(events, NODE_EVENT_SETTINGS_CHANGED, on_reloaded,
		       server);
	node_subscribe(events, NODE_EVENT_MAIL_APPLIED, on_mail_applied,
		       server);
	node_subscribe(events, NODE_EVENT_REPLICA_LOST, on_replica_lost,
		       server);
	node_subscribe(events, NODE_EVENT_NAMES_CHANGED, on_names_changed,
		       server);
}

void server_fini(struct server *server)
{
	for (unsigned i = 0; i < server->loop_count; i++)
		server_loop_free(&server->loops[i]);
	password_cache_free(&server->passwords);
	capacity_free(&server->capacity);
	arena_fini(&server->configs);
	mem_free(server->listeners);
	server->node->server = NULL;
}

struct server_loop *server_loop_of(const struct server *server,
				   const struct io_loop *io)
{
	for (unsigned i = 0; i < server->loop_count; i++)
		if (server->io_loops[i] == io)
			return server->loops[i];
	return NULL;
}

/*
 * Sends the keys of TLS session tickets to the other nodes (ticket_keys.h).
 *
 * They are repeated, which covers lost messages, restarts and new members. A
 * node that lacks a key makes a full handshake.
 */
#include "server/core/conn/ticket_keys.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "server/core/conn/server.h"

#define SEND_MS 2000

struct ticket_keys {
	struct node *node;
	struct timer timer;
};

static void send_keys(struct timer *timer)
{
	struct node *node =
		container_of(timer, struct ticket_keys, timer)->node;
	struct buf keys = { 0 };

	io_tls_export_tickets(node->server->tls, &keys);
	if (keys.len > 0 && node->server->listening)
		node_peers_tell_later(node, 0, TOLD_TICKET_KEYS,
				      buf_slice(&keys));
	secret_fini(&keys);
	timer_repeat(io_loop_timers(node->main), timer, SEND_MS);
}

void ticket_keys_take(struct node *node, uint32_t from, struct slice payload)
{
	if (io_tls_import_tickets(node->server->tls, payload) == ERR_SYNTAX)
		LOG_WARN("node %u: its TLS ticket keys are malformed", from);
}

struct ticket_keys *ticket_keys_new(struct node *node)
{
	struct ticket_keys *keys = mem_zalloc(1, sizeof(*keys));

	keys->node = node;
	timer_init(&keys->timer, send_keys);
	timer_set(io_loop_timers(node->main), &keys->timer, SEND_MS);
	return keys;
}

void ticket_keys_stop(struct ticket_keys *keys)
{
	timer_stop(io_loop_timers(keys->node->main), &keys->timer);
}

void ticket_keys_free(struct ticket_keys **keysp)
{
	mem_free(*keysp);
	*keysp = NULL;
}

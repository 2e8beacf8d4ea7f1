/*
 * Sends the keys of TLS session tickets to the other nodes (ticket_keys.h).
 *
 * They are repeated, which covers lost messages, restarts and new members. A
 * node that lacks a key makes a full handshake.
 */
#include "server/core/conn/ticket_keys.h"

#include "base/log.h"
#include "node/core/node_peers.h"
#include "node/flow/job.h"
#include "server/core/conn/server.h"

static enum err send_keys(struct job *job)
{
	struct node *node = job->node;
	struct buf keys = { 0 };

	io_tls_export_tickets(node->server->tls, &keys);
	if (keys.len > 0 && node->server->listening)
		node_peers_tell_later(node, 0, TOLD_TICKET_KEYS,
				      buf_slice(&keys));
	secret_fini(&keys);
	return ERR_NONE;
}

const struct job_type ticket_keys_job = {
	.name = "tls-ticket-keys",
	.run = send_keys,
	.every_ms = 2000,
};

void ticket_keys_take(struct node *node, uint32_t from, struct slice payload)
{
	if (io_tls_import_tickets(node->server->tls, payload) == ERR_SYNTAX)
		LOG_WARN("node %u: its TLS ticket keys are malformed", from);
}

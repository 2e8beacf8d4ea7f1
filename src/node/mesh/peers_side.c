/*
 * The other nodes as one loop knows them: rows, links, and when to dial again.
 *
 * Happy path: a row comes and the node is dialled, unless it dials first; the
 * link is there, and when it ends it is dialled again soon.
 *
 * Failures: each attempt takes the next address and doubles the time to the
 * next one; the log has a line when the reason changes.
 */
#include <stdio.h>
#include <string.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "node/mesh/peers_internal.h"
#include "raft/net/heartbeat.h"

static const char *side_name(const struct peers_side *side)
{
	return side->kind == PEER_LOG ? "log" : "bulk";
}

struct peers_peer *peers_side_find(const struct peers_side *side, uint32_t node)
{
	for (unsigned i = 0; i < side->count; i++)
		if (side->peer[i]->row.node == node)
			return side->peer[i];
	return NULL;
}

bool peers_row_has_key(const struct peers_member *row, const struct sha256 *key)
{
	for (unsigned i = 0; i < row->key_count; i++)
		if (sha256_eq(&row->keys[i], key))
			return true;
	return false;
}

/* ---- dialling ---- */

static bool peer_is_dialled(const struct peers_peer *peer)
{
	const struct peers_side *side = peer->side;

	return !side->stopping && side->self.node != 0 && peer->row.active &&
	       (peer->hint_tries > 0 ||
		(peer->row.address_count > 0 &&
		 peers_route_to(side, peer->row.node).dials));
}

/* The hint, if there is one, and the addresses of the row in turn. */
static const char *peer_next_address(struct peers_peer *peer)
{
	unsigned hints = peer->hint_tries > 0;
	unsigned n = peer->next_address++ % (hints + peer->row.address_count);

	if (n >= hints)
		return peer->row.addresses[n - hints];
	peer->hint_tries--;
	return peer->hint;
}

static void peer_redial(struct peers_peer *peer);

static void peer_cannot_dial(struct peers_peer *peer, const char *address)
{
	struct peers_link_status *status = &peer->status;
	char text[PEERS_TEXT_MAX + 1];

	(void)snprintf(text, sizeof(text), "\"%.200s\" is not a valid address",
		       address);
	if (strcmp(text, status->error) != 0)
		LOG_WARN("node %u: %s", peer->row.node, text);
	memcpy(status->error, text, sizeof(text));
	peer_redial(peer);
}

static void peer_dial(struct timer *timer)
{
	struct peers_peer *peer =
		container_of(timer, struct peers_peer, redial);
	const char *address;

	if (!peer_is_dialled(peer) || peer->conn)
		return;
	address = peer_next_address(peer);
	peer->conn = peers_conn_dial(peer->side, peer, NULL, address);
	if (!peer->conn)
		peer_cannot_dial(peer, address);
}

static void peer_dial_after(struct peers_peer *peer, uint32_t delay_ms)
{
	struct peers_side *side = peer->side;

	if (!peer_is_dialled(peer))
		return;
	if (peer->looks > 0)
		peer->looks--;
	else if (side->self.node > peer->row.node)
		delay_ms += (uint32_t)TUNED(dial_lag_ms, PEERS_DIAL_LAG_MS);
	timer_set(io_loop_timers(side->loop), &peer->redial, delay_ms);
}

static void peer_redial(struct peers_peer *peer)
{
	uint32_t delay = peer->delay_ms;

	peer_dial_after(
		peer, (uint32_t)random_range(peer->side->peers->options.random,
					     delay / 2, delay));
	peer->delay_ms =
		2 * delay < PEERS_DIAL_MAX_MS ? 2 * delay : PEERS_DIAL_MAX_MS;
}

/* There is a new address: an attempt at an old one may hang for seconds. */
static void peer_dial_afresh(struct peers_peer *peer)
{
	if (peer->conn && peer->conn->begun)
		return;
	if (peer->conn)
		peers_conn_cancel(peer);
	peer->next_address = 0;
	peer->delay_ms = PEERS_DIAL_MIN_MS;
	peer_dial_after(peer, 0);
}

void peers_side_try_address(struct peers_side *side, uint32_t node,
			    const char *address)
{
	for (unsigned i = 0; i < side->count; i++) {
		struct peers_peer *peer = side->peer[i];

		if (peer->status.up || (node != 0 && node != peer->row.node))
			continue;
		(void)snprintf(peer->hint, sizeof(peer->hint), "%s", address);
		peer->hint_tries = PEERS_HINT_TRIES;
		peer_dial_afresh(peer);
	}
}

void peers_side_rerouted(struct peers_peer *peer,
			 const struct peers_route *before)
{
	struct peers_route route = peers_route_to(peer->side, peer->row.node);

	if (!peer_is_dialled(peer)) {
		if (peer->conn && !peer->conn->begun)
			peers_conn_cancel(peer);
	} else if (!before->dials || (route.runs && !before->runs)) {
		peer_dial_afresh(peer);
	}
}

/* Two that take each other's place must not do so 20 times a second. */
static bool has_stood(const struct peers_conn *conn)
{
	uint64_t since = peers_conn_now(conn) - conn->up_ms;

	return conn->up &&
	       since >= (uint64_t)TUNED(stood_ms, PEERS_DIAL_MAX_MS);
}

/*
 * A log link that has stood and is lost: is the process still there? Both sides
 * look at once, and once more, as its sockets do not all close at the same
 * time.
 */
#define LOOKS 2

static void peer_look(struct peers_peer *peer)
{
	peer->delay_ms = PEERS_DIAL_MIN_MS;
	if (peer->side->kind == PEER_LOG) {
		peer->looks = LOOKS;
		peer_dial_after(peer, 0);
	} else {
		peer_redial(peer);
	}
}

static void tell_gone(const struct peers_peer *peer)
{
	const struct peers_hooks *hooks = &peer->side->peers->options.hooks;

	/* A firewall refuses connections too. */
	if (peer->side->kind == PEER_LOG && hooks->gone &&
	    !peers_path_is_forwarded(peer))
		hooks->gone(hooks->arg, peer->row.node);
}

void peers_side_lost(struct peers_peer *peer, struct peers_conn *conn)
{
	struct peers_link_status *status = &peer->status;
	struct peers_route route = peers_route_to(peer->side, peer->row.node);
	bool quiet = conn->up ? route.indirect : route.quiet;
	bool news = conn->up || !peer->warned ||
		    strcmp(status->error, conn->why) != 0;

	peer->conn = NULL;
	status->up = false;
	status->carries = false;
	status->narrow = conn->narrow || (status->narrow && conn->begun);
	status->octets_in = conn->octets_in;
	status->octets_out = conn->octets_out;
	memcpy(status->error, conn->why, sizeof(status->error));
	peer->warned = !quiet;
	if (news && !quiet && !peer->side->stopping)
		LOG_WARN("node %u: %s link %s: %s", peer->row.node,
			 side_name(peer->side), conn->up ? "lost" : "failed",
			 conn->why);
	if (conn->stream && io_stream_was_refused(conn->stream))
		tell_gone(peer);
	if (has_stood(conn))
		peer_look(peer);
	else
		peer_redial(peer);
}

/* ---- members ---- */

static struct peers_peer *peer_new(struct peers_side *side, uint32_t node)
{
	struct peers_peer *peer = mem_zalloc(1, sizeof(*peer));

	peer->side = side;
	peer->row.node = node;
	peer->delay_ms = PEERS_DIAL_MIN_MS;
	peer->status.node = node;
	peer->status.kind = side->kind;
	timer_init(&peer->redial, peer_dial);
	side->peer[side->count++] = peer;
	return peer;
}

static void peer_free(struct peers_peer *peer, const char *why)
{
	timer_stop(io_loop_timers(peer->side->loop), &peer->redial);
	peer->row.active = false;
	if (peer->conn)
		peers_conn_end(peer->conn, "%s", why);
	mem_free(peer);
}

/* Owners of the streams that end look for other peers: the list comes first. */
static void free_unlisted(struct peers_side *side, const char *why)
{
	struct peers_peer *unlisted[PEERS_MAX];
	unsigned count = 0;
	unsigned kept = 0;

	for (unsigned i = 0; i < side->count; i++) {
		if (side->peer[i]->listed)
			side->peer[kept++] = side->peer[i];
		else
			unlisted[count++] = side->peer[i];
	}
	side->count = kept;
	for (unsigned i = 0; i < count; i++)
		peer_free(unlisted[i], why);
}

/* The row has changed: a link that it does not allow any more is cut. */
static void peer_check(struct peers_peer *peer)
{
	struct peers_conn *conn = peer->conn;

	if (conn && !peer->row.active && !MUTANT("M39"))
		peers_conn_end(conn, "node %u is no longer an active member",
			       peer->row.node);
	else if (conn && conn->begun &&
		 !peers_row_has_key(&peer->row, &conn->key))
		peers_conn_end(conn, "the key of node %u was revoked",
			       peer->row.node);
	if (!peer->conn && !timer_is_set(&peer->redial))
		peer_dial_after(peer, 0);
}

static bool same_addresses(const struct peers_member *a,
			   const struct peers_member *b)
{
	if (a->address_count != b->address_count)
		return false;
	for (unsigned i = 0; i < a->address_count; i++)
		if (strcmp(a->addresses[i], b->addresses[i]) != 0)
			return false;
	return true;
}

static void side_take_row(struct peers_side *side,
			  const struct peers_member *row)
{
	struct peers_peer *peer = peers_side_find(side, row->node);
	bool moved = peer && !same_addresses(&peer->row, row);

	if (row->node == side->self.node)
		return;
	if (!row->active && !MUTANT("M39")) {
		if (peer && peer->conn && peer->conn->up)
			peers_conn_dismiss(peer->conn);
		if (side->removed_count < PEERS_REMOVED_MAX)
			side->removed[side->removed_count++] = row->node;
		return;
	}
	if (!peer && side->count == PEERS_MAX) {
		LOG_ERROR("more than %d members: node %u is not connected",
			  PEERS_MAX, row->node);
		return;
	}
	if (!peer)
		peer = peer_new(side, row->node);
	peer->row = *row;
	peer->listed = true;
	peer_check(peer);
	if (moved) {
		peer->hint_tries = 0;
		peer_dial_afresh(peer);
	}
}

void peers_side_set_members(struct peers_side *side,
			    const struct peers_member *members, unsigned count)
{
	if (side->stopping)
		return;
	side->removed_count = 0;
	for (unsigned i = 0; i < side->count; i++)
		side->peer[i]->listed = false;
	for (unsigned i = 0; i < count; i++)
		side_take_row(side, &members[i]);
	free_unlisted(side, "the node is no longer a member");
}

/* ---- life ---- */

static void side_tick(struct timer *timer)
{
	struct peers_side *side = container_of(timer, struct peers_side, tick);
	uint64_t now_ms = clock_mono_ms(io_loop_clock(side->loop));

	LIST_FOREACH_SAFE (&side->conns, it) {
		struct peers_conn *conn =
			LIST_ENTRY(it, struct peers_conn, link);

		if (conn->begun && !conn->over)
			peers_conn_tick(conn);
	}
	/* With the heartbeat that carries the messages of a full second. */
	timer_set(io_loop_timers(side->loop), timer,
		  timer_repeat_ms(now_ms + PEER_BEAT_MS - HEARTBEAT_MS,
				  PEER_BEAT_MS));
}

void peers_side_start(struct peers_side *side)
{
	timer_init(&side->tick, side_tick);
	timer_set(io_loop_timers(side->loop), &side->tick, PEER_BEAT_MS);
}

void peers_side_stop(struct peers_side *side)
{
	side->stopping = true;
	timer_stop(io_loop_timers(side->loop), &side->tick);
	timer_stop(io_loop_timers(side->loop), &side->flush);
	for (unsigned i = 0; i < side->count; i++)
		side->peer[i]->listed = false;
	free_unlisted(side, "this node is stopping");
	LIST_FOREACH_SAFE (&side->conns, it) {
		struct peers_conn *conn =
			LIST_ENTRY(it, struct peers_conn, link);

		peers_conn_end(conn, "this node is stopping");
		peers_socket_abort(conn, ERR_CANCELLED);
	}
	peers_side_check(side);
}

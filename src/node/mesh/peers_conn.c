/*
 * One connection to another node.
 *
 * Happy path of a dialer: connect, TLS (the server's key is pinned), HELLO, its
 * answer, up. Of an acceptor: TLS (a key is demanded, any), HELLO; the kind
 * says on which side the connection belongs; there the member row decides.
 *
 * Failures: peers_conn_end, with a text; the other side is told what concerns
 * it. The memory goes when the stream is closed.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "node/mesh/peers_internal.h"

static const struct io_stream_ops conn_ops;

uint64_t peers_conn_now(const struct peers_conn *conn)
{
	return clock_mono_ms(io_loop_clock(conn->side->loop));
}

static struct timers *conn_timers(const struct peers_conn *conn)
{
	return io_loop_timers(conn->side->loop);
}

void peers_conn_flush(struct peers_conn *conn)
{
	struct buf *out = &conn->core.out;

	conn->octets_out += out->len;
	peers_socket_write(conn, buf_slice(out));
	buf_clear(out);
}

/* ---- the end ---- */

static void conn_down(struct peers_conn *conn)
{
	struct peers *peers = conn->side->peers;
	const struct peers_hooks *hooks = &peers->options.hooks;

	if (conn->join || conn->asked || conn->core.kind == PEER_JOIN) {
		peers_join_down(conn);
		return;
	}
	if (conn->has_mux)
		peers_bulk_down(conn);
	if (conn->up && hooks->link)
		hooks->link(hooks->arg, conn->core.peer, conn->side->kind,
			    false);
}

void peers_conn_end(struct peers_conn *conn, const char *fmt, ...)
{
	struct peers_peer *peer = conn->peer;
	va_list args;

	if (conn->over)
		return;
	conn->over = true;
	va_start(args, fmt);
	(void)vsnprintf(conn->why, sizeof(conn->why), fmt, args);
	va_end(args);
	timer_stop(conn_timers(conn), &conn->deadline);
	if (conn->begun)
		peers_conn_flush(conn); /* REFUSE, if there is one */
	peers_socket_close(conn);
	conn->peer = NULL;
	if (peer)
		peers_side_lost(peer, conn);
	conn_down(conn);
}

void peers_conn_cancel(struct peers_peer *peer)
{
	struct peers_conn *conn = peer->conn;

	MUST(conn->dials && !conn->up);
	peer->conn = NULL;
	conn->peer = NULL;
	peers_conn_end(conn, "cancelled");
	peers_socket_abort(conn, ERR_CANCELLED);
}

void peers_conn_free(struct peers_conn *conn)
{
	struct peers_side *side = conn->side;

	list_remove(&conn->link);
	if (conn->has_mux)
		peer_mux_fini(&conn->mux);
	if (conn->begun)
		peer_link_fini(&conn->core);
	mem_free(conn);
	peers_side_check(side);
}

static void conn_closed(struct io_stream *stream, enum err err)
{
	struct peers_conn *conn = io_stream_owner(stream);

	peers_conn_end(conn, "%s", peers_socket_why(stream, err));
	peers_conn_free(conn);
}

static void conn_timeout(struct timer *timer)
{
	struct peers_conn *conn =
		container_of(timer, struct peers_conn, deadline);

	conn->narrow = conn->dials && conn->begun && !conn->up;
	peers_conn_end(conn, conn->up ? "timed out waiting for a reply"
			     : conn->narrow
				     ? "TLS was established, but full-size "
				       "packets get no reply"
				     : "timed out establishing the link");
	peers_socket_abort(conn, ERR_TIMEOUT);
}

/* ---- up ---- */

static void conn_status_up(struct peers_conn *conn)
{
	struct peers_link_status *status = &conn->peer->status;
	struct clock *clock = io_loop_clock(conn->side->loop);

	status->up = true;
	status->carries = peer_link_carries(&conn->core);
	status->narrow &= !status->carries;
	status->redials = status->start == conn->core.peer_start
				  ? status->redials + 1
				  : 0;
	status->start = conn->core.peer_start;
	status->dials = conn->dials;
	status->since_ms = clock_wall_ms(clock);
	status->feature_level = conn->core.peer_feature_level;
	memcpy(status->address, conn->address, sizeof(status->address));
	memcpy(status->software, conn->core.peer_software,
	       sizeof(status->software));
	LOG_INFO("node %u: %s link is up (%s, %s)", conn->core.peer,
		 conn->side->kind == PEER_LOG ? "log" : "bulk", conn->address,
		 conn->core.peer_software);
}

static void conn_up(struct peers_conn *conn)
{
	const struct peers_hooks *hooks = &conn->side->peers->options.hooks;

	conn->up = true;
	conn->up_ms = peers_conn_now(conn);
	conn->number = ++conn->side->conns_up;
	timer_stop(conn_timers(conn), &conn->deadline);
	if (conn->stream)
		peers_socket_prepare(conn->stream, conn->core.kind);
	if (conn->core.kind == PEER_JOIN) {
		peers_join_up(conn);
		return;
	}
	conn_status_up(conn);
	if (conn->core.kind == PEER_BULK)
		peers_bulk_up(conn);
	if (hooks->link)
		hooks->link(hooks->arg, conn->core.peer, conn->side->kind,
			    true);
}

/* ---- probes ---- */

static void conn_note_probe(struct peers_conn *conn)
{
	const struct peers_hooks *hooks = &conn->side->peers->options.hooks;
	bool carries = peer_link_carries(&conn->core);

	if (!conn->up || !conn->peer || conn->peer->status.carries == carries)
		return;
	conn->peer->status.carries = carries;
	conn->peer->status.narrow &= !carries;
	if (hooks->probed)
		hooks->probed(hooks->arg);
}

static void conn_note_loss(struct peers_conn *conn)
{
	struct io_segments segments;

	if (!conn->up || !conn->peer)
		return;
	segments = peers_socket_segments(conn, &conn->core.probe.moved_bytes);
	conn->peer->status.losses += peer_probe_is_lossy(
		&conn->core.probe, segments.sent, segments.resent);
}

void peers_conn_tick(struct peers_conn *conn)
{
	struct peers_route route = peers_route_to(conn->side, conn->core.peer);
	struct peer_probe *probe = &conn->core.probe;
	uint64_t moved = conn->octets_in + conn->octets_out;
	uint64_t queued = peers_socket_queued(conn);

	probe->moved_bytes = moved > queued ? moved - queued : 0;
	probe->suspect = route.suspect;
	if (!peer_link_tick(&conn->core, peers_conn_now(conn))) {
		peers_conn_end(conn, "%s", conn->core.why);
	} else if (probe->stalled && route.suspect && route.via) {
		/* Its streams end, and are opened again on the detour. */
		peers_conn_end(conn, "probes get no reply in time");
		peers_socket_abort(conn, ERR_TIMEOUT);
	} else {
		if (conn->has_mux)
			peers_distance_measure(conn);
		peers_conn_flush(conn);
		conn_note_loss(conn);
		conn_note_probe(conn);
	}
}

/* ---- who is let in ---- */

static void conn_refuse(struct peers_conn *conn, enum peer_type how,
			const char *fmt, ...) printf_like(3, 4);

static void conn_refuse(struct peers_conn *conn, enum peer_type how,
			const char *fmt, ...)
{
	char text[PEERS_TEXT_MAX + 1];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	LOG_WARN("%s: refused: %s", conn->address, text);
	peer_link_refuse_as(&conn->core, how, text);
	peers_conn_end(conn, "%s", text);
}

static void conn_accept(struct peers_conn *conn)
{
	peer_link_accept(&conn->core, peers_conn_now(conn));
	peers_conn_flush(conn);
	conn_up(conn);
}

static void conn_accept_join(struct peers_conn *conn)
{
	struct peers_side *side = conn->side;

	if (side->joins >= PEERS_JOINS_MAX || !side->peers->options.hooks.ask) {
		conn_refuse(conn, PEER_REFUSE,
			    "too many nodes are joining: try again");
		return;
	}
	side->joins++;
	conn_accept(conn);
}

static bool was_removed(const struct peers_side *side, uint32_t node)
{
	for (unsigned i = 0; i < side->removed_count; i++)
		if (side->removed[i] == node)
			return true;
	return false;
}

void peers_conn_dismiss(struct peers_conn *conn)
{
	conn_refuse(conn, PEER_REMOVED, "node %u was removed from the cluster",
		    conn->core.peer);
}

/*
 * Both nodes have dialled. They must keep the same connection, or each would
 * close the one that the other keeps. The lower id's connection wins from the
 * moment its HELLO is sent; until then the lower id gives it up, as it may
 * hang at an outdated address.
 *
 * The HELLO of the losing connection may arrive after the link is up. So the
 * higher id replaces a link only after a restart. If it has merely lost its
 * end of the link, this end notices within PEER_DEAD_MS.
 */
static bool conn_loses(const struct peers_conn *conn,
		       const struct peers_conn *present)
{
	if (!present || conn->core.peer < conn->side->self.node)
		return false;
	if (present->up)
		return conn->core.peer_start <= present->core.peer_start;
	return present->begun;
}

/* An ordinary event, so it is not logged. */
static void conn_decline(struct peers_conn *conn)
{
	static const char text[] = "there is another link between these nodes";

	peer_link_refuse(&conn->core, text);
	peers_conn_end(conn, "%s", text);
}

static void conn_install(struct peers_conn *conn, struct peers_peer *peer)
{
	if (peer->conn && peer->conn->up)
		peers_conn_end(peer->conn, "replaced by a new link");
	else if (peer->conn)
		peers_conn_cancel(peer);
	peer->conn = conn;
	conn->peer = peer;
	peers_socket_move(conn);
	conn_accept(conn);
}

/* The side is the right one: now its members decide. */
static void conn_judge(struct peers_conn *conn)
{
	struct peers_side *side = conn->side;
	uint32_t node = conn->core.peer;
	struct peers_peer *peer = peers_side_find(side, node);

	if (was_removed(side, node)) {
		peers_conn_dismiss(conn);
	} else if (!peer || !peer->row.active) {
		peers_note_unknown_member(conn);
		conn_refuse(conn, PEER_STRANGER,
			    "node %u is not an active member of the cluster",
			    node);
	} else if (!peers_row_has_key(&peer->row, &conn->key)) {
		conn_refuse(
			conn, PEER_REFUSE,
			"the key does not match the member record of node %u",
			node);
	} else if (!peers_claims_admit(conn, peer)) {
		return;
	} else if (peer->conn &&
		   peer->conn->core.peer_start > conn->core.peer_start) {
		conn_refuse(conn, PEER_REFUSE,
			    "a newer process of node %u is already connected",
			    node);
	} else if (conn_loses(conn, peer->conn)) {
		conn_decline(conn);
	} else {
		conn_install(conn, peer);
	}
}

/* From the bulk side, where all are accepted, to the log side. */
static void conn_move(struct peers_conn *conn)
{
	struct peers_side *from = conn->side;
	struct peers *peers = from->peers;

	timer_stop(conn_timers(conn), &conn->deadline);
	list_remove(&conn->link);
	conn->moving = true;
	conn->side = &peers->log;
	__atomic_add_fetch(&peers->moving, 1, __ATOMIC_SEQ_CST);
	io_stream_move(conn->stream, peers->log.loop, &conn_ops, conn);
}

static void conn_arrive(struct peers_conn *conn)
{
	struct peers_side *side = conn->side;

	conn->moving = false;
	list_append(&side->conns, &conn->link);
	__atomic_sub_fetch(&side->peers->moving, 1, __ATOMIC_SEQ_CST);
	timer_set(conn_timers(conn), &conn->deadline, PEERS_CONNECT_MS);
	if (side->stopping) {
		peers_conn_end(conn, "this node is stopping");
		peers_socket_abort(conn, ERR_CANCELLED);
	} else {
		conn_judge(conn);
		peers_strangers_trim(side);
	}
}

static void conn_hello(struct peers_conn *conn)
{
	switch (conn->core.kind) {
	case PEER_LOG:
		conn_move(conn);
		return;
	case PEER_BULK:
		conn_judge(conn);
		return;
	case PEER_JOIN:
		conn_accept_join(conn);
		return;
	}
	PANIC("link kind %d", (int)conn->core.kind);
}

/* ---- octets ---- */

static void conn_frame(struct peers_conn *conn, const struct peer_frame *frame)
{
	switch (conn->core.kind) {
	case PEER_LOG:
		peers_log_frame(conn, frame);
		return;
	case PEER_BULK:
		peers_bulk_frame(conn, frame);
		return;
	case PEER_JOIN:
		peers_join_frame(conn, frame);
		return;
	}
	PANIC("link kind %d", (int)conn->core.kind);
}

static void conn_event(struct peers_conn *conn, enum peer_link_event event,
		       const struct peer_frame *frame)
{
	const struct peers_hooks *hooks = &conn->side->peers->options.hooks;

	switch (event) {
	case PEER_LINK_MORE:
		return;
	case PEER_LINK_HELLO:
		conn_hello(conn);
		return;
	case PEER_LINK_UP:
		if (conn->peer && !peers_claims_admit(conn, conn->peer))
			return;
		peers_socket_move(conn);
		conn_up(conn);
		return;
	case PEER_LINK_FRAME:
		conn_frame(conn, frame);
		return;
	case PEER_LINK_OVER:
		if (conn->core.removed && conn->peer && hooks->removed)
			hooks->removed(hooks->arg, conn->peer->row.node);
		if (conn->core.stranger && conn->peer && hooks->stranger &&
		    conn->side->kind == PEER_LOG)
			hooks->stranger(hooks->arg, conn->peer->row.node);
		if (conn->core.original_home && conn->peer && hooks->copy)
			hooks->copy(hooks->arg, conn->peer->row.node,
				    conn->core.original_home);
		peers_conn_end(conn, "%s", conn->core.why);
		return;
	}
	PANIC("link event %d", (int)event);
}

size_t peers_conn_input(struct peers_conn *conn, struct slice in)
{
	uint64_t queued = conn->octets_out + conn->core.out.len;
	size_t len = in.len;

	conn->octets_in += len;
	while (in.len > 0 && !conn->over && !conn->moving) {
		struct peer_frame frame;

		conn_event(conn,
			   peer_link_feed(&conn->core, peers_conn_now(conn),
					  &in, &frame),
			   &frame);
	}
	if (conn->moving) {
		conn->octets_in -= in.len;
		return len - in.len;
	}
	/* A PONG. What peers_tell_later has queued before goes on waiting. */
	if (!conn->over && conn->core.out.len > 0 &&
	    conn->octets_out + conn->core.out.len != queued)
		peers_conn_flush(conn);
	if (conn->has_mux)
		peers_distance_update(conn);
	conn_note_probe(conn);
	return len;
}

static size_t conn_input(struct io_stream *stream, struct slice in)
{
	return peers_conn_input(io_stream_owner(stream), in);
}

static void conn_below(struct io_stream *stream)
{
	struct peers_conn *conn = io_stream_owner(stream);

	if (conn->has_mux && !conn->over)
		peers_bulk_pump(conn);
}

/* ---- the beginning ---- */

static void conn_begin(struct peers_conn *conn)
{
	const struct peers_side *side = conn->side;
	const struct peers *peers = side->peers;
	struct peer_link_config config = {
		.dials = conn->dials,
		.kind = conn->join ? PEER_JOIN : side->kind,
		.peer = conn->peer ? conn->peer->row.node : 0,
		.node = side->self.node,
		.bootstraps = peers->options.bootstraps,
		.start = side->self.start,
		.feature_level = peers->options.feature_level,
		.cluster = slice_str(side->self.cluster),
		.software = slice_str(peers->software),
		.where = side->rulings.self,
	};

	if (!conn->dials)
		io_addr_text(io_stream_peer(conn->stream), conn->address);
	peer_link_init(&conn->core, &config, peers_conn_now(conn));
	conn->begun = true;
	peers_conn_flush(conn);
}

static void conn_stream_up(struct io_stream *stream)
{
	struct peers_conn *conn = io_stream_owner(stream);
	struct io_tls_info info;

	if (conn->moving) {
		conn_arrive(conn);
		return;
	}
	if (!io_stream_tls(stream, &info) || !info.has_peer_key) {
		peers_conn_end(conn, "the peer presented no key");
		return;
	}
	conn->key = info.peer_key;
	if (conn->join) {
		conn->join->has_key = true;
		conn->join->key = conn->key;
	}
	/* It was pinned, but the row may have changed since. */
	if (conn->peer && !peers_row_has_key(&conn->peer->row, &conn->key))
		peers_conn_end(
			conn,
			"the key does not match the member record of node %u",
			conn->peer->row.node);
	else
		conn_begin(conn);
}

static const struct io_stream_ops conn_ops = {
	.up = conn_stream_up,
	.input = conn_input,
	.below = conn_below,
	.closed = conn_closed,
};

static struct peers_conn *conn_new(struct peers_side *side, bool dials)
{
	struct peers_conn *conn = mem_zalloc(1, sizeof(*conn));

	conn->side = side;
	conn->dials = dials;
	list_append(&side->conns, &conn->link);
	timer_init(&conn->deadline, conn_timeout);
	timer_set(io_loop_timers(side->loop), &conn->deadline,
		  PEERS_CONNECT_MS);
	return conn;
}

struct peers_conn *peers_conn_dial(struct peers_side *side,
				   struct peers_peer *peer,
				   struct peers_join *join, const char *text)
{
	struct io_tls_peer want = { 0 };
	struct peers_conn *conn;
	struct io_place place;

	if (io_place_parse(slice_str(text), &place) || place.local)
		return NULL;
	conn = conn_new(side, true);
	(void)snprintf(conn->address, sizeof(conn->address), "%s", text);
	conn->peer = peer;
	conn->join = join;
	if (peer) {
		want.pin = &peer->row.keys[0];
		want.pin2 = &peer->row.keys[peer->row.key_count - 1];
		peer->status.dials = true;
		memcpy(peer->status.address, conn->address,
		       sizeof(conn->address));
	} else {
		want.pin = join->pin;
		want.any_key = join->compose != NULL;
	}
	conn->stream =
		io_stream_connect(side->loop, &place, side->peers->client_tls,
				  &want, &conn_ops, conn);
	return conn;
}

void peers_accept(struct peers *peers, struct io_accepted *accepted)
{
	struct peers_side *side = &peers->bulk;
	struct peers_conn *conn;

	if (side->stopping) {
		io_accepted_drop(accepted);
		return;
	}
	conn = conn_new(side, false);
	conn->stream = io_stream_accept(side->loop, accepted, peers->server_tls,
					&conn_ops, conn);
	peers_strangers_trim(side);
}

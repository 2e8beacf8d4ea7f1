/*
 * Streams on bulk links: the driver of the mux.
 *
 * Happy path: the mux wakes the driver, which gives at the end of the turn what
 * fits below the stream's high-water mark; the rest waits until it has fallen.
 *
 * Failures: a peer that breaks the rules loses its link; the end of a link ends
 * its streams.
 */
#include "base/fault.h"
#include "base/feature/feature.h"
#include "base/mem.h"
#include "base/pools/fixed_pool.h"
#include "node/mesh/peers_internal.h"
#include "node/mesh/streams.h"

/* Bytes taken from the mux at once: a stream's window leaves in one write. */
#define PUMP_MAX PEER_WINDOW

/* Streams open at a time from each side, below FEATURE_MANY_STREAMS. */
#define FEW_STREAMS TUNED(few_streams, PEER_STREAMS_MAX)

/* Channels leave this part of them: more than the largest limits.uploads. */
#define FEW_STREAMS_KEPT (FEW_STREAMS / 8)

/* A busy link gets here within weeks. A new one starts at 1 again. */
#define STREAM_ID_LAST TUNED(stream_id_last, UINT32_MAX - (1u << 24))

static struct timers *bulk_timers(const struct peers_conn *conn)
{
	return io_loop_timers(conn->side->loop);
}

/*
 * Above the high-water mark the stream has told so at the end of a turn, and
 * tells when it is below (conn_below).
 */
void peers_bulk_pump(struct peers_conn *conn)
{
	struct buf out = { 0 };
	bool more;

	if (conn->over || conn->pumping ||
	    peers_socket_queued(conn) >= IO_STREAM_HIGH)
		return;
	peers_distance_measure(conn);
	conn->pumping = true;
	more = peer_mux_turn(&conn->mux, &out, PUMP_MAX);
	conn->pumping = false;
	if (out.len > 0 && !conn->over) {
		conn->octets_out += out.len;
		peer_link_said(&conn->core, peers_conn_now(conn));
		peers_socket_write_buf(conn, &out);
	}
	buf_fini(&out);
	if (more && !conn->over)
		timer_set(bulk_timers(conn), &conn->pump_next, 0);
}

static void pump_soon(struct io_hook *hook)
{
	struct peers_conn *conn =
		container_of(hook, struct peers_conn, pump_soon);

	if (conn->mux.next_id > STREAM_ID_LAST)
		peers_conn_end(conn, "its stream ids are used up");
	else
		peers_bulk_pump(conn);
}

static void pump_next(struct timer *timer)
{
	peers_bulk_pump(container_of(timer, struct peers_conn, pump_next));
}

/* Any number of times a turn, also from inside the pump. */
static void bulk_wake(void *arg)
{
	struct peers_conn *conn = arg;

	if (conn->over)
		return;
	if (conn->pumping)
		timer_set(bulk_timers(conn), &conn->pump_next, 0);
	else
		io_loop_at_turn_end(conn->side->loop, &conn->pump_soon);
}

static atomic_uint *links_to(struct peers *peers, uint32_t node)
{
	return &peers->bulk_links[node % ARRAY_LEN(peers->bulk_links)];
}

bool peers_may_reach(struct peers *peers, uint32_t node)
{
	return atomic_load(links_to(peers, node)) > 0 ||
	       atomic_load(
		       &peers->forwarded[node % ARRAY_LEN(peers->forwarded)]);
}

void peers_bulk_up(struct peers_conn *conn)
{
	struct peer_mux_config config = {
		.odd = conn->dials,
		.node = conn->core.peer,
		.acceptors = &conn->side->peers->acceptors,
		.budget = &conn->side->peers->budget,
		.wake = bulk_wake,
		.arg = conn,
	};

	io_hook_init(&conn->pump_soon, pump_soon);
	timer_init(&conn->pump_next, pump_next);
	peer_mux_init(&conn->mux, &config);
	conn->has_mux = true;
	atomic_fetch_add(links_to(conn->side->peers, conn->core.peer), 1);
}

void peers_bulk_down(struct peers_conn *conn)
{
	io_hook_cancel(&conn->pump_soon);
	timer_stop(bulk_timers(conn), &conn->pump_next);
	peers_distance_forget(conn);
	peer_mux_end(&conn->mux, conn->why);
	atomic_fetch_sub(links_to(conn->side->peers, conn->core.peer), 1);
}

void peers_bulk_frame(struct peers_conn *conn, const struct peer_frame *frame)
{
	if (!peer_mux_feed(&conn->mux, frame))
		return;
	peer_link_refuse(&conn->core, conn->mux.why);
	peers_conn_end(conn, "protocol violation by the peer: %s",
		       conn->mux.why);
}

/* ---- for owners of streams ---- */

bool peers_bulk_admits(const struct peers_conn *conn, uint8_t kind)
{
	unsigned open = conn->mux.own_count;

	if (level_has(conn->core.peer_feature_level, FEATURE_MANY_STREAMS))
		return true;
	/* A channel lasts as long as its session, however idle that is. */
	if (kind == PEER_STREAM_CHANNEL)
		return fixed_pool_admits(POOL_CHANNELS, open,
					 FEW_STREAMS - FEW_STREAMS_KEPT);
	return fixed_pool_admits(POOL_STREAMS, open, FEW_STREAMS);
}

static struct peer_stream *bulk_open(struct peer_bulk *bulk, uint32_t node,
				     uint8_t kind, struct slice head,
				     const struct peer_stream_ops *ops,
				     void *owner)
{
	struct peers *peers = container_of(bulk, struct peers, streams);
	struct peers_conn *conn = peers_conn_towards(&peers->bulk, node);

	if (!conn)
		return NULL;
	if (conn->core.peer != node)
		return peers_forward_open(conn, node, kind, head, ops, owner);
	if (!peers_bulk_admits(conn, kind))
		return NULL;
	return peer_mux_open(&conn->mux, kind, head, ops, owner);
}

static void bulk_accept(struct peer_bulk *bulk, uint8_t kind,
			peer_accept *accept, void *arg)
{
	struct peers *peers = container_of(bulk, struct peers, streams);

	peers->acceptors.by_kind[kind].accept = accept;
	peers->acceptors.by_kind[kind].arg = arg;
}

uint32_t peers_linked(const struct peers *peers, unsigned n)
{
	uint32_t found[PEERS_MAX];
	unsigned count = 0;

	for (unsigned i = 0; i < peers->bulk.count; i++) {
		const struct peers_peer *peer = peers->bulk.peer[i];

		if (peer->conn && peer->conn->up)
			found[count++] = peer->row.node;
	}
	return count ? found[n % count] : 0;
}

struct peer_bulk *peers_bulk(struct peers *peers)
{
	return &peers->streams;
}

void peers_bulk_init(struct peers *peers)
{
	peers->streams.open = bulk_open;
	peers->streams.accept = bulk_accept;
	peers_forward_init(peers);
}

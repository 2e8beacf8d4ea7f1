/*
 * Keeps a node's frames in order when their route changes.
 *
 * Frames may be lost, but replicas rely on the order of those that arrive, and
 * a stalled link delivers old ones after a detour has brought newer ones. So a
 * sender puts a marker with a rising epoch in front of its frames on each new
 * path, and the receiver takes frames only from the path of the newest marker.
 *
 * Nodes that their roles give no link share no vote, and use no markers.
 */
#include "base/fault.h"
#include "base/pack.h"
#include "node/mesh/peers_internal.h"

/* A third node may drop a marker, or the receiver may have restarted. */
#define MARK_AGAIN_MS 500

/* A path in use carries a report twice a second. */
#define SILENT_MS 2000

static bool is_silent(const struct peers_peer *peer)
{
	return clock_mono_ms(io_loop_clock(peer->side->loop)) -
		       peer->path.heard_ms >=
	       SILENT_MS;
}

bool peers_path_is_forwarded(const struct peers_peer *peer)
{
	return peer->path.in_hop != 0 && !is_silent(peer);
}

/* ---- sending ---- */

static void send_marker(struct peers_conn *conn, struct peers_peer *peer)
{
	struct peer_frame frame = { .type = PEER_GROUP };
	struct buf marker = { 0 };

	pack_u64(&marker, conn->side->peers->process);
	pack_u32(&marker, peer->path.out_epoch);
	frame.group.group = PEERS_GROUP_PATH;
	frame.group.from = (uint64_t)conn->side->self.node << 32;
	frame.group.to = (uint64_t)peer->row.node << 32;
	frame.group.payload = buf_slice(&marker);
	peer->path.marked_ms = peers_conn_now(conn);
	peer_link_send(&conn->core, peer->path.marked_ms, &frame);
	peers_conn_flush(conn);
	buf_fini(&marker);
}

struct peers_conn *peers_path_out(struct peers_side *side, uint32_t node)
{
	struct peers_peer *peer = peers_side_find(side, node);
	struct peers_conn *conn = peers_conn_towards(side, node);
	bool is_new;
	bool marks;

	/* Without a current directory there is no route: reply the same way. */
	if (!conn && peer && peers_path_is_forwarded(peer))
		conn = peers_conn_to(side, peer->path.in_hop);
	if (!conn || !peer)
		return conn;
	is_new = conn->number != peer->path.out_conn;
	if (conn->peer == peer)
		marks = is_new;
	else
		marks = !peers_route_to(side, node).indirect &&
			(is_new ||
			 peers_conn_now(conn) - peer->path.marked_ms >=
				 MARK_AGAIN_MS);
	peer->path.out_conn = conn->number;
	peer->path.out_epoch += is_new;
	if (marks)
		send_marker(conn, peer);
	return conn;
}

/* ---- receiving ---- */

static uint32_t hop_of(const struct peers_conn *conn, uint32_t from)
{
	return conn->core.peer == from ? 0 : conn->core.peer;
}

void peers_path_take_marker(struct peers_conn *conn, uint32_t from,
			    struct slice marker)
{
	struct peers_peer *peer = peers_side_find(conn->side, from);
	struct unpack in = unpack_of(marker);
	uint64_t process = unpack_u64(&in);
	uint32_t epoch = unpack_u32(&in);
	uint32_t hop = hop_of(conn, from);
	struct peers_path *path;

	if (!peer || !unpack_ok(&in))
		return;
	path = &peer->path;
	/* Another process does not displace a living one by a third's word. */
	if (process == path->in_process
		    ? epoch < path->in_epoch
		    : hop != 0 && hop != path->in_hop && !is_silent(peer))
		return;
	path->in_hop = hop;
	path->in_process = process;
	path->in_epoch = epoch;
	path->heard_ms = peers_conn_now(conn);
}

bool peers_path_accepts(struct peers_conn *conn, uint32_t from)
{
	struct peers_peer *peer = conn->core.peer == from
					  ? conn->peer
					  : peers_side_find(conn->side, from);

	if (!peer)
		return false;
	if (hop_of(conn, from) == peer->path.in_hop) {
		peer->path.heard_ms = peers_conn_now(conn);
		return true;
	}
	if (peers_route_to(conn->side, from).indirect)
		return true;
	PROBE("a frame has come on an outdated path");
	return false;
}

/*
 * What links to other nodes are made of, for the files that share it:
 *
 *   peers.c       life, members, status
 *   peers_side.c  the nodes of one loop: who is dialled and when
 *   peers_conn.c  one connection: TLS, HELLO, who is let in
 *   peers_socket.c  its socket, which may be on another loop
 *   peers_claims.c  which of two processes of a member is let in
 *   peers_log.c   frames of groups
 *   peers_bulk.c  streams
 *   peers_distance.c  round-trip times and windows
 *   peers_route.c  who is dialled, and who is reached through whom
 *   peers_path.c  the order of frames when a route changes
 *   peers_forward.c  streams through a third node
 *   peers_join.c  questions of nodes that are no members yet
 *   peers_strangers.c  the bound on connections that are not links
 *   peers_key.c   the node's own key
 *
 * There are two sides, log and bulk, each with its loop, its copy of the
 * members and its connections: nothing is shared, so nothing is locked. A
 * connection that was accepted starts on the bulk side and moves to the log
 * side when its HELLO says so.
 */
#ifndef SERVER_PEERS_INTERNAL_H
#define SERVER_PEERS_INTERNAL_H

#include <stdatomic.h>

#include "base/list.h"
#include "base/timer.h"
#include "io/net/stream.h"
#include "io/tls/tls.h"
#include "peer/link.h"
#include "node/mesh/peers.h"
#include "node/mesh/peers_claims.h"
#include "node/mesh/peers_loops.h"

struct peers_side;
struct peers_peer;
struct peers_socket;

/* Who this node is; a copy on each side. */
struct peers_self {
	char cluster[PEER_CLUSTER_MAX + 1];
	uint32_t node;
	uint32_t start;
};

struct peers_conn {
	struct list link; /* of the side */
	struct peers_side *side;
	struct peers_peer *peer;  /* NULL: a stranger, or it was let go */
	struct io_stream *stream; /* NULL: `socket` has it */
	struct peers_socket *socket;
	struct peer_link core;
	bool begun; /* TLS is up, `core` is there */
	bool dials;
	bool up;
	uint64_t up_ms;    /* since when */
	uint64_t number;   /* unique on its side, from when it is up */
	bool narrow;       /* it has timed out on its padded HELLO */
	bool over;         /* closing: nothing is read any more */
	bool cut;          /* by peers_strangers_trim */
	bool moving;       /* to the log side */
	struct sha256 key; /* of the other side */
	struct timer deadline;
	char address[PEERS_ADDRESS_MAX + 1];
	uint64_t octets_in;
	uint64_t octets_out;
	char why[PEERS_TEXT_MAX + 1]; /* it is over */
	struct peers_join *join;      /* this node asks; or NULL */
	struct asked *asked;          /* this node is asked; or NULL */

	/* bulk */
	struct peer_mux mux;
	bool has_mux;
	bool pumping;
	struct io_hook pump_soon; /* at the end of the turn */
	struct timer pump_next;   /* in the next one */
};

/* The path of the frames to another node, and of those from it. */
struct peers_path {
	uint64_t out_conn; /* number of the connection last used */
	uint32_t out_epoch;
	uint64_t marked_ms;

	uint32_t in_hop; /* the node that passes them on; 0: they come directly
			  */
	uint64_t in_process;
	uint32_t in_epoch;
	uint64_t heard_ms;
};

/* Another node on one side. */
struct peers_peer {
	struct peers_side *side;
	struct peers_member row;
	bool listed;             /* by the members that have just come */
	struct peers_conn *conn; /* up, or being dialled; or NULL */
	struct timer redial;
	uint32_t delay_ms;
	unsigned looks; /* left: see peers_side_lost */
	unsigned next_address;
	char hint[PEERS_ADDRESS_MAX + 1]; /* an address beside the row's */
	unsigned hint_tries;              /* left; 0: there is no hint */
	bool warned;                      /* of status.error */
	struct peers_link_status status;
	struct peers_path path; /* log side */
};

struct peers_side {
	struct peers *peers;
	enum peer_kind kind;
	struct io_loop *loop;
	struct peers_self self;
	struct peers_peer *peer[PEERS_MAX];
	unsigned count;
	uint32_t removed[PEERS_REMOVED_MAX]; /* nodes */
	unsigned removed_count;
	struct peers_routes routes;
	bool has_routes;
	struct peers_rulings rulings;
	bool has_detours; /* some route avoids a link that should work */
	struct list conns;
	uint64_t conns_up; /* so far */
	unsigned joins;    /* accepted ones */
	struct timer tick;
	struct timer flush; /* of what peers_tell_later has queued */
	bool stopping;
	bool ended; /* and nothing is left */
	struct task start_task;
	struct task stop_task;
};

/* Of one bulk link, for other threads. 0: unknown. */
struct peers_distance {
	_Atomic uint32_t rtt_ms;
	_Atomic uint32_t window;
};

struct peers {
	struct peers_options options;
	char software[PEER_SOFTWARE_MAX + 1];
	struct io_tls *client_tls;
	struct io_tls *server_tls;
	struct io_loop *bulk_loop;
	struct io_loop *socket_loops[PEERS_SOCKET_LOOPS_MAX];
	unsigned socket_loop_count;
	struct peers_side log;
	struct peers_side bulk;
	bool started;
	unsigned moving; /* connections between the sides (atomic) */
	_Atomic uint32_t unknown_member; /* peers_strangers.h */
	_Atomic uint64_t unknown_until_ms;

	/* the log side's */
	struct replica_net net;
	uint64_t process; /* random: tells this process from others of the node
			   */
	struct list sent; /* frames whose senders are to be told */
	bool telling;
	unsigned sending; /* frames in streams */
	struct task sent_task;

	/* the bulk side's */
	struct peer_bulk streams;
	struct peer_acceptors acceptors;
	atomic_uint bulk_links[256]; /* that are up, by node id modulo 256 */
	atomic_bool forwarded[256];  /* has a route with `via`, likewise */
	unsigned asked;              /* not answered yet */
	unsigned joining;            /* peers_join under way */

	struct peer_budget budget;
	atomic_size_t budget_max; /* as other threads set it */
	atomic_bool measures;
	struct peers_distance distances[256]; /* by node id modulo 256 */

	peers_stopped *stopped;
	void *stopped_arg;
};

/* ---- peers_side.c; all on the side's loop ---- */

/* NULL: there is no such member. */
struct peers_peer *peers_side_find(const struct peers_side *side,
				   uint32_t node);

/* Takes over the rows; `members` are of all nodes. */
void peers_side_set_members(struct peers_side *side,
			    const struct peers_member *members, unsigned count);

/* See peers_try_address. */
void peers_side_try_address(struct peers_side *side, uint32_t node,
			    const char *address);

/* Its route may differ from `before`: begins or ends dialling. */
void peers_side_rerouted(struct peers_peer *peer,
			 const struct peers_route *before);

/* Its links are looked after each second. */
void peers_side_start(struct peers_side *side);

/* Cuts everything; `peers_side_check` tells when nothing is left. */
void peers_side_stop(struct peers_side *side);

/* The connection of `peer` has ended, or was not had: notes it, dials again. */
void peers_side_lost(struct peers_peer *peer, struct peers_conn *conn);

/* Something has ended: is the side empty, and was it to be? (peers.c) */
void peers_side_check(struct peers_side *side);

typedef void peers_side_take(struct peers_side *side, const void *data,
			     size_t size);

/* From any thread: calls `take` on each side's loop, with a copy of `data`. */
void peers_post_to_sides(struct peers *peers, peers_side_take *take,
			 const void *data, size_t size);

/* Has the row this key? */
bool peers_row_has_key(const struct peers_member *row,
		       const struct sha256 *key);

/* ---- peers_route.c ---- */

struct peers_route peers_route_to(const struct peers_side *side, uint32_t node);

/* The link to `node`; NULL: it is not up. */
struct peers_conn *peers_conn_to(const struct peers_side *side, uint32_t node);

/* The link that its route prefers, or else the other one; or NULL. */
struct peers_conn *peers_conn_towards(const struct peers_side *side,
				      uint32_t node);

/* ---- peers_path.c; on the log side ---- */

/* Numbers of groups in GROUP frames that are not for a replica. */
#define PEERS_GROUP_TOLD UINT32_MAX       /* a forwarded peers_tell */
#define PEERS_GROUP_PATH (UINT32_MAX - 1) /* a marker */

/* The link for a frame to `node`, or NULL. It may send a marker first. */
struct peers_conn *peers_path_out(struct peers_side *side, uint32_t node);

/* A marker of node `from` has arrived on `conn`. */
void peers_path_take_marker(struct peers_conn *conn, uint32_t from,
			    struct slice marker);

/* Does a frame of node `from` count, which has arrived on `conn`? */
bool peers_path_accepts(struct peers_conn *conn, uint32_t from);

/* Its frames arrive through a third node, so its process runs. */
bool peers_path_is_forwarded(const struct peers_peer *peer);

/* ---- peers_forward.c ---- */

/* Accepts the streams that are forwarded by or to this node. */
void peers_forward_init(struct peers *peers);

/* As peer_stream_open, through the node at the other end of `via`. */
struct peer_stream *peers_forward_open(struct peers_conn *via, uint32_t node,
				       uint8_t kind, struct slice head,
				       const struct peer_stream_ops *ops,
				       void *owner);

/* ---- peers_conn.c ---- */

/* Dials `text`; `peer` NULL: for `join`. NULL: that is no address. */
struct peers_conn *peers_conn_dial(struct peers_side *side,
				   struct peers_peer *peer,
				   struct peers_join *join, const char *text);

/* Ends it, with a text for the status; it is nobody's from now on. */
void peers_conn_end(struct peers_conn *conn, const char *fmt, ...)
	printf_like(2, 3);

/* Drops this node's unfinished attempt to reach `peer`; it is not a failure. */
void peers_conn_cancel(struct peers_peer *peer);

/* Ends it; the other side hears that it was removed from the cluster. */
void peers_conn_dismiss(struct peers_conn *conn);

/* Sends what stands in core.out. */
void peers_conn_flush(struct peers_conn *conn);

/* Each PEER_BEAT_MS: keeps it alive and probes it. May end it. */
void peers_conn_tick(struct peers_conn *conn);

/* Monotonic ms of its loop. */
uint64_t peers_conn_now(const struct peers_conn *conn);

/* Returns how much it has taken: all, unless it moves to the log side. */
size_t peers_conn_input(struct peers_conn *conn, struct slice in);

/* It has ended, and its socket is closed. */
void peers_conn_free(struct peers_conn *conn);

/* ---- peers_socket.c ---- */

/*
 * From the stream's `input`, when the link is about to come up: a bulk link's
 * socket may go to a socket loop. From then on only these calls reach it.
 */
void peers_socket_move(struct peers_conn *conn);

/* As the calls of io/net/stream.h. */
void peers_socket_write(struct peers_conn *conn, struct slice bytes);
void peers_socket_write_buf(struct peers_conn *conn, struct buf *buf);
uint64_t peers_socket_queued(const struct peers_conn *conn);
void peers_socket_close(struct peers_conn *conn);
void peers_socket_abort(struct peers_conn *conn, enum err err);

/*
 * Of a socket on another loop: as of the previous call. `moved`, the bytes so
 * far, then becomes that call's too.
 */
struct io_segments peers_socket_segments(struct peers_conn *conn,
					 uint64_t *moved);

/* On the stream's loop: sets the options of a link that is up. */
void peers_socket_prepare(struct io_stream *stream, enum peer_kind kind);

/* Inside the stream's `closed`: the text for the status. */
const char *peers_socket_why(const struct io_stream *stream, enum err err);

/* ---- peers_claims.c ---- */

/* Its HELLO has come, with a key of `peer`. False: it was refused and ended. */
bool peers_claims_admit(struct peers_conn *conn, const struct peers_peer *peer);

/* ---- peers_strangers.c ---- */

/* A connection has come to the side: cuts one above PEERS_STRANGERS_MAX. */
void peers_strangers_trim(struct peers_side *side);

/* Its HELLO names this cluster, and a node that is not in the list. */
void peers_note_unknown_member(const struct peers_conn *conn);

/* ---- peers_log.c ---- */

/* Fills `net`. */
void peers_log_init(struct peers *peers);
/* A GROUP or NODE frame has come. */
void peers_log_frame(struct peers_conn *conn, const struct peer_frame *frame);

/* ---- peers_bulk.c ---- */

/* Does the peer take another stream that is, or carries, one of `kind`? */
bool peers_bulk_admits(const struct peers_conn *conn, uint8_t kind);

/* Fills `streams`. */
void peers_bulk_init(struct peers *peers);
/* The mux begins. */
void peers_bulk_up(struct peers_conn *conn);
/* Ends its streams, each with the reason of the link. */
void peers_bulk_down(struct peers_conn *conn);
/* For the mux; may end the link. */
void peers_bulk_frame(struct peers_conn *conn, const struct peer_frame *frame);

/* There is room in the stream again. */
void peers_bulk_pump(struct peers_conn *conn);

/* ---- peers_distance.c; for connections that have a mux ---- */

/* Sends a PING if one is due. */
void peers_distance_measure(struct peers_conn *conn);

/* After input: applies a new sample. */
void peers_distance_update(struct peers_conn *conn);

/* The link has ended. */
void peers_distance_forget(struct peers_conn *conn);

/* ---- peers_join.c ---- */

/* Asks, or waits to be asked. */
void peers_join_up(struct peers_conn *conn);

/* ASK or ANSWER has come. */
void peers_join_frame(struct peers_conn *conn, const struct peer_frame *frame);

/* Whoever waits is told. */
void peers_join_down(struct peers_conn *conn);

#endif

/*
 * The socket of a connection. That of a bulk link moves to a socket loop when
 * the link comes up, if the node has any. All state of the protocol stays on
 * the bulk loop, and the two exchange notes, which arrive in order:
 *
 *   bulk loop     WRITE, RESUME, MEASURE, CLOSE, ABORT -->     socket loop
 *                 <-- input, room; at last: closed
 *                 in reply to that: free -->
 *
 * Neither sends anything after its last note, so no note finds freed memory.
 * Each direction counts the bytes under way. Its sender stops at a limit, and
 * whoever takes the count below the limit sends a note.
 */
#include "node/mesh/peers_loops.h"

#include <stdio.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/crew.h"
#include "node/mesh/peers_internal.h"

/* Fewer session loops cannot keep the bulk loop busy. */
#define SESSION_LOOPS_MIN 4

/* A whole window is read in one turn, so its credit returns in one frame. */
#define READS_PER_TURN (PEER_WINDOW / IO_STREAM_READ_MAX + 1)

/* More waits in the mux, where a request can overtake another stream's data. */
#define KERNEL_UNSENT_MAX (2 * PEER_WINDOW)

/* Input that waits for the bulk loop; at this size the socket is not read. */
#define UNREAD_MAX ((size_t)4 * PEER_WINDOW)

struct peers_socket {
	struct executor *bulk;
	struct io_loop *loop;
	atomic_size_t unsent;
	atomic_size_t unread;
	_Atomic uint64_t segments; /* sent << 32 | resent */

	/* the bulk loop's */
	struct peers_conn *conn;
	uint64_t measured_at; /* bytes moved before the last MEASURE */
	bool is_closed;

	/* the socket loop's */
	bool has_arrived;
	struct list early;        /* notes that came before the stream */
	struct io_stream *stream; /* NULL: not yet, or closed */
	struct buf in;            /* of this turn */
	struct io_hook pass_on;

	/* of the last two notes */
	struct task end;
	char why[PEERS_TEXT_MAX + 1];
};

enum request {
	REQUEST_WRITE,
	REQUEST_RESUME,
	REQUEST_MEASURE,
	REQUEST_CLOSE,
	REQUEST_ABORT,
};

struct note {
	struct task task;
	struct peers_socket *socket;
	enum request request; /* to the socket loop */
	struct buf bytes;
	enum err err; /* ABORT */
};

static struct note *note_new(struct peers_socket *socket)
{
	struct note *note = mem_zalloc(1, sizeof(*note));

	note->socket = socket;
	return note;
}

static void note_free(struct note *note)
{
	buf_fini(&note->bytes);
	mem_free(note);
}

/* True: this has taken the count below `limit`. */
static bool count_down(atomic_size_t *count, size_t bytes, size_t limit)
{
	size_t before = atomic_fetch_sub(count, bytes);

	return before >= limit && before - bytes < limit;
}

void peers_socket_prepare(struct io_stream *stream, enum peer_kind kind)
{
	io_stream_set_dead(stream, PEER_DEAD_MS);
	io_stream_set_stall(stream, 2 * PEER_DEAD_MS);
	if (kind != PEER_JOIN)
		io_stream_keep_buffers(stream);
	if (kind != PEER_BULK)
		return;
	io_stream_limit_unsent(stream, KERNEL_UNSENT_MAX);
	io_stream_set_reads(stream, READS_PER_TURN);
}

/* ---- on the socket loop ---- */

static void take_input(struct task *task);
static void take_room(struct task *task);
static void take_closed(struct task *task);

static void written(void *arg)
{
	struct note *note = arg;
	struct peers_socket *socket = note->socket;

	if (count_down(&socket->unsent, note->bytes.len, IO_STREAM_HIGH))
		task_post(socket->bulk, &note_new(socket)->task, take_room);
	note_free(note);
}

static void measure(struct peers_socket *socket)
{
	struct io_segments segments = io_stream_segments(socket->stream);

	if (segments.sent > 0) /* else the socket has just failed */
		atomic_store(&socket->segments,
			     (uint64_t)segments.sent << 32 | segments.resent);
}

static void carry_out(struct note *note)
{
	struct io_stream *stream = note->socket->stream;

	switch (note->request) {
	case REQUEST_WRITE:
		io_stream_write_held(stream, buf_slice(&note->bytes), written,
				     note);
		return;
	case REQUEST_RESUME:
		io_stream_resume(stream);
		break;
	case REQUEST_MEASURE:
		measure(note->socket);
		break;
	case REQUEST_CLOSE:
		io_stream_close(stream);
		break;
	case REQUEST_ABORT:
		io_stream_abort(stream, note->err);
		break;
	}
	note_free(note);
}

static void take_request(struct task *task)
{
	struct note *note = container_of(task, struct note, task);
	struct peers_socket *socket = note->socket;

	if (!socket->has_arrived)
		list_append(&socket->early, &task->link);
	else if (socket->stream)
		carry_out(note);
	else
		note_free(note);
}

static void take_early_requests(struct peers_socket *socket)
{
	struct list *link;

	socket->has_arrived = true;
	while ((link = list_take(&socket->early)))
		take_request(LIST_ENTRY(link, struct task, link));
}

static void stream_arrived(struct io_stream *stream)
{
	struct peers_socket *socket = io_stream_owner(stream);

	socket->stream = stream;
	peers_socket_prepare(stream, PEER_BULK);
	take_early_requests(socket);
}

static void pass_on(struct io_hook *hook)
{
	struct peers_socket *socket =
		container_of(hook, struct peers_socket, pass_on);
	struct note *note = note_new(socket);
	size_t len = socket->in.len;

	note->bytes = socket->in;
	socket->in = (struct buf){ 0 };
	if (atomic_fetch_add(&socket->unread, len) + len >= UNREAD_MAX) {
		PROBE("links: a socket loop waits for the bulk loop");
		io_stream_pause(socket->stream);
	}
	task_post(socket->bulk, &note->task, take_input);
}

static size_t stream_input(struct io_stream *stream, struct slice in)
{
	struct peers_socket *socket = io_stream_owner(stream);

	/* More follows a full read, and growing would copy it again. */
	if (socket->in.len == 0 && in.len == IO_STREAM_READ_MAX)
		(void)buf_reserve(&socket->in, READS_PER_TURN * in.len);
	buf_add_slice(&socket->in, in);
	io_loop_at_turn_end(socket->loop, &socket->pass_on);
	return in.len;
}

static void stream_closed(struct io_stream *stream, enum err err)
{
	struct peers_socket *socket = io_stream_owner(stream);

	io_hook_cancel(&socket->pass_on);
	if (socket->in.len > 0)
		pass_on(&socket->pass_on);
	socket->stream = NULL;
	take_early_requests(socket);
	(void)snprintf(socket->why, sizeof(socket->why), "%s",
		       peers_socket_why(stream, err));
	task_post(socket->bulk, &socket->end, take_closed);
}

static const struct io_stream_ops stream_ops = {
	.up = stream_arrived,
	.input = stream_input,
	.closed = stream_closed,
};

static void take_free(struct task *task)
{
	mem_free(container_of(task, struct peers_socket, end));
}

/* ---- on the bulk loop ---- */

static void post_request(struct note *note, enum request request)
{
	note->request = request;
	if (note->socket->is_closed)
		note_free(note);
	else
		task_post(io_loop_executor(note->socket->loop), &note->task,
			  take_request);
}

static void take_input(struct task *task)
{
	struct note *note = container_of(task, struct note, task);
	struct peers_socket *socket = note->socket;

	(void)peers_conn_input(socket->conn, buf_slice(&note->bytes));
	if (count_down(&socket->unread, note->bytes.len, UNREAD_MAX))
		post_request(note_new(socket), REQUEST_RESUME);
	note_free(note);
}

static void take_room(struct task *task)
{
	struct note *note = container_of(task, struct note, task);

	peers_bulk_pump(note->socket->conn);
	note_free(note);
}

/* The last connection's end lets the loops stop, so `free` is posted before. */
static void take_closed(struct task *task)
{
	struct peers_socket *socket =
		container_of(task, struct peers_socket, end);
	struct peers_conn *conn = socket->conn;

	socket->is_closed = true;
	peers_conn_end(conn, "%s", socket->why);
	conn->socket = NULL;
	task_post(io_loop_executor(socket->loop), task, take_free);
	peers_conn_free(conn);
}

static unsigned links_on(const struct peers *peers, const struct io_loop *loop)
{
	unsigned count = 0;

	for (unsigned i = 0; i < peers->bulk.count; i++) {
		const struct peers_conn *conn = peers->bulk.peer[i]->conn;

		count += conn && conn->socket && conn->socket->loop == loop;
	}
	return count;
}

static struct io_loop *loop_with_fewest_links(const struct peers *peers)
{
	struct io_loop *best = peers->socket_loops[0];

	for (unsigned i = 1; i < peers->socket_loop_count; i++)
		if (links_on(peers, peers->socket_loops[i]) <
		    links_on(peers, best))
			best = peers->socket_loops[i];
	return best;
}

void peers_socket_move(struct peers_conn *conn)
{
	struct peers *peers = conn->side->peers;
	struct peers_socket *socket;

	/* Output is left only if the peer has answered an unfinished HELLO. */
	if (conn->core.kind != PEER_BULK || peers->socket_loop_count == 0 ||
	    io_stream_queued(conn->stream) > 0)
		return;
	socket = mem_zalloc(1, sizeof(*socket));
	socket->bulk = io_loop_executor(peers->bulk_loop);
	socket->loop = loop_with_fewest_links(peers);
	socket->conn = conn;
	list_init(&socket->early);
	io_hook_init(&socket->pass_on, pass_on);
	io_stream_move(conn->stream, socket->loop, &stream_ops, socket);
	conn->stream = NULL;
	conn->socket = socket;
}

/* ---- on the connection's loop, wherever its socket is ---- */

void peers_socket_write_buf(struct peers_conn *conn, struct buf *buf)
{
	struct note *note;

	if (!conn->socket) {
		io_stream_write_buf(conn->stream, buf);
		return;
	}
	note = note_new(conn->socket);
	note->bytes = *buf;
	*buf = (struct buf){ 0 };
	atomic_fetch_add(&conn->socket->unsent, note->bytes.len);
	post_request(note, REQUEST_WRITE);
}

void peers_socket_write(struct peers_conn *conn, struct slice bytes)
{
	struct buf copy = { 0 };

	if (!conn->socket) {
		io_stream_write(conn->stream, bytes);
	} else if (bytes.len > 0) {
		buf_add_slice(&copy, bytes);
		peers_socket_write_buf(conn, &copy);
	}
}

uint64_t peers_socket_queued(const struct peers_conn *conn)
{
	return conn->socket ? atomic_load(&conn->socket->unsent)
			    : io_stream_queued(conn->stream);
}

struct io_segments peers_socket_segments(struct peers_conn *conn,
					 uint64_t *moved)
{
	uint64_t now_moved = *moved;
	uint64_t both;

	if (!conn->socket)
		return io_stream_segments(conn->stream);
	*moved = conn->socket->measured_at;
	conn->socket->measured_at = now_moved;
	both = atomic_load(&conn->socket->segments);
	post_request(note_new(conn->socket), REQUEST_MEASURE);
	return (struct io_segments){ (uint32_t)(both >> 32), (uint32_t)both };
}

void peers_socket_close(struct peers_conn *conn)
{
	if (conn->socket)
		post_request(note_new(conn->socket), REQUEST_CLOSE);
	else
		io_stream_close(conn->stream);
}

void peers_socket_abort(struct peers_conn *conn, enum err err)
{
	struct note *note;

	if (!conn->socket) {
		io_stream_abort(conn->stream, err);
		return;
	}
	note = note_new(conn->socket);
	note->err = err;
	post_request(note, REQUEST_ABORT);
}

const char *peers_socket_why(const struct io_stream *stream, enum err err)
{
	return err == ERR_NONE ? "closed by the peer" : io_stream_why(stream);
}

/* ---- the loops ---- */

unsigned peers_socket_loops(unsigned session_loops)
{
	uint64_t count = TUNED(socket_loops, session_loops < SESSION_LOOPS_MIN
						     ? 0
						     : session_loops / 2);

	return count < PEERS_SOCKET_LOOPS_MAX ? (unsigned)count
					      : PEERS_SOCKET_LOOPS_MAX;
}

void peers_add_socket_loops(struct peers *peers, unsigned count)
{
	MUST(!peers->started && peers->socket_loop_count == 0);
	MUST(count <= PEERS_SOCKET_LOOPS_MAX);
	for (unsigned i = 0; i < count; i++) {
		peers->socket_loops[i] = io_loop_new("socket");
		io_loop_share(peers->socket_loops[i], IO_SHARE_WAKEUPS);
	}
	peers->socket_loop_count = count;
}

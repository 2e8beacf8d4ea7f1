/*
 * One connection of a session to a backend. Input is buffered up to a limit, so
 * a client that reads slowly slows the backend down.
 */
#include "server/protocols/imap/foreign_socket.h"

#include "base/log_event.h"
#include "base/mem.h"
#include "imap/response.h"
#include "node/core/node_read.h"
#include "server/core/conn/server.h"
#include "server/core/outbound/imap_dial.h"

#define FOREIGN_INPUT_MAX (128 * 1024) /* bytes; then reading pauses */
#define FOREIGN_CONNECT_MS 10000       /* from the start to the login */
#define FOREIGN_DEAD_MS 60000          /* until a vanished machine is noticed */

struct foreign_socket {
	struct pass_socket head;
	struct foreign_sockets *all;
	struct buf backend;
	struct imap_dial *dial;
	struct io_stream *stream;
	bool paused;
	bool released; /* the pass has closed it */
};

static struct foreign_socket *socket_of(struct pass_socket *head)
{
	return container_of(head, struct foreign_socket, head);
}

static void log_fault(const struct foreign_socket *socket, const char *why)
{
	struct server_link *conn = &socket->all->link->dialog.head;
	struct log_event event;

	client_event(&conn->client, "backend_failed", &event);
	log_event_text(&event, "backend", buf_slice(&socket->backend));
	client_add_user(&conn->client, &event);
	log_event_text(&event, "reason", slice_str(why));
	client_log_refusal(conn->loop, &event);
}

static void socket_free(struct foreign_socket *socket)
{
	socket->all->count--;
	buf_fini(&socket->head.in);
	buf_fini(&socket->backend);
	mem_free(socket);
}

static void fail(struct foreign_socket *socket, const char *why)
{
	if (socket->head.state != PASS_DOWN)
		log_fault(socket, why);
	socket->head.state = PASS_DOWN;
	socket->all->changed(socket->all);
}

/* ---- the stream ---- */

static size_t stream_input(struct io_stream *stream, struct slice in)
{
	struct foreign_socket *socket = io_stream_owner(stream);

	if (socket->released)
		return in.len;
	socket->paused = socket->head.in.len >= FOREIGN_INPUT_MAX;
	if (socket->paused)
		return 0;
	buf_add_slice(&socket->head.in, in);
	socket->all->changed(socket->all);
	return in.len;
}

static void stream_above(struct io_stream *stream)
{
	struct foreign_socket *socket = io_stream_owner(stream);

	socket->head.full = true;
}

static void stream_below(struct io_stream *stream)
{
	struct foreign_socket *socket = io_stream_owner(stream);

	if (socket->released)
		return;
	socket->head.full = false;
	socket->all->changed(socket->all);
}

static void stream_closed(struct io_stream *stream, enum err err)
{
	struct foreign_socket *socket = io_stream_owner(stream);
	struct foreign_sockets *all = socket->all;

	socket->stream = NULL;
	if (!socket->released) {
		fail(socket, err ? io_stream_why(stream) : "connection closed");
		return;
	}
	socket_free(socket);
	all->left(all);
}

static const struct io_stream_ops stream_ops = {
	.input = stream_input,
	.above = stream_above,
	.below = stream_below,
	.closed = stream_closed,
};

/* ---- opening ---- */

/* What the proxy itself uses. Cyrus has had all of it since version 2.5. */
static const char *first_missing(struct slice capabilities)
{
	static const char *const needed[] = {
		"LITERAL+", "NAMESPACE", "UIDPLUS", "MULTIAPPEND",
		"UNSELECT", "BINARY",    "ESEARCH", "LIST-EXTENDED",
	};

	for (size_t i = 0; i < ARRAY_LEN(needed); i++)
		if (!imap_words_have(capabilities, needed[i]))
			return needed[i];
	return NULL;
}

static void dialled(void *owner, const struct imap_dial_result *result)
{
	struct foreign_socket *socket = owner;
	struct buf why = { 0 };
	const char *missing;

	socket->dial = NULL;
	if (result->err) {
		fail(socket, result->why);
		return;
	}
	socket->stream = result->stream;
	missing = first_missing(result->capabilities);
	if (missing) {
		buf_printf(&why, "it lacks the capability %s", missing);
		fail(socket, buf_cstr(&why));
		buf_fini(&why);
		return;
	}
	io_stream_set_dead(socket->stream, FOREIGN_DEAD_MS);
	socket->head.state = PASS_UP;
	socket->all->changed(socket->all);
}

static void dial(struct foreign_socket *socket,
		 const struct directory_backend *backend)
{
	struct imap_link *link = socket->all->link;
	struct imap_dial_options options = {
		.backend = backend,
		.login = IMAP_DIAL_PROXY_USER,
		.sealer = &link->loop->node->sealer,
		.proofs = link->loop->node->server->proofs,
		.user = buf_slice(&link->access.user.name),
		.client = &link->dialog.head.client.addr,
		.cluster = link->loop->node->identity.cluster,
		.timeout_ms = FOREIGN_CONNECT_MS,
		.done = dialled,
		.ops = &stream_ops,
		.owner = socket,
	};

	socket->dial = imap_dial_start(link->loop->io, &options);
}

struct pass_socket *foreign_socket_open(struct foreign_sockets *sockets,
					struct slice backend)
{
	struct foreign_socket *socket = mem_zalloc(1, sizeof(*socket));
	struct directory_backend record;
	struct store_txn *txn;

	socket->all = sockets;
	sockets->count++;
	buf_add_slice(&socket->backend, backend);
	if (node_read_begin(sockets->link->loop->node, 0, &txn)) {
		if (directory_backend_find(txn, backend, &record))
			dial(socket, &record);
		store_end(&txn);
	}
	if (!socket->dial)
		fail(socket, "it is not in the directory");
	return &socket->head;
}

/* ---- for the pass ---- */

void foreign_socket_send(struct pass_socket *head, struct buf *bytes)
{
	struct foreign_socket *socket = socket_of(head);

	if (socket->stream)
		io_stream_write_buf(socket->stream, bytes);
}

void foreign_socket_consume(struct pass_socket *head, size_t len)
{
	struct foreign_socket *socket = socket_of(head);

	buf_drop(&head->in, len);
	if (head->in.len == 0)
		buf_fini(&head->in);
	if (socket->paused && socket->stream &&
	    head->in.len < FOREIGN_INPUT_MAX) {
		socket->paused = false;
		io_stream_resume(socket->stream);
	}
}

void foreign_socket_close(struct pass_socket *head, const char *fault)
{
	struct foreign_socket *socket = socket_of(head);

	if (fault && head->state != PASS_DOWN)
		log_fault(socket, fault);
	socket->released = true;
	imap_dial_cancel(&socket->dial);
	if (!socket->stream)
		socket_free(socket);
	else if (fault || socket->all->link->loop->stop)
		io_stream_abort(socket->stream, ERR_CLOSED);
	else
		io_stream_close(socket->stream);
}

/*
 * The admin socket: connections, lines, answers.
 *
 * Happy path: a line is read, its command found, its handler called; the next
 * line is read when the call has ended.
 *
 * Failures: a request that fails, or is none, is answered with an error and
 * the connection is closed; a line that is too long closes it at once.
 */
#include "server/admin/admin_socket.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/net/stream.h"
#include "node/core/admin_string.h"
#include "node/core/node.h"
#include "server/admin/admin.h"
#include "server/admin/admin_audit.h"

#define ADMIN_VERSION 1

/* Connections above the limit that are arriving, or being sent away. */
#define ADMIN_IN_TRANSIT 48

struct admin_socket {
	struct node *node;
	struct io_listener *listener;
	struct list links;
	uint64_t accepted;
	bool stopped;
};

struct admin_link {
	struct admin_socket *socket;
	struct list link;
	struct io_stream *stream; /* NULL: gone */
	struct buf line;
	struct client client;
	struct buf caller; /* its name */
	struct admin_sink sink;
	const char *listing; /* the key of an array that is partly sent */
	bool paused;
	bool refused; /* a request failed: nothing more is read */
	bool used;    /* it has sent a request */
};

/* ---- answers ---- */

static void send_json(struct admin_link *link, const json_t *value,
		      size_t flags)
{
	char *text = json_dumps(value, JSON_COMPACT | flags);

	MUST(text);
	io_stream_write(link->stream, slice_str(text));
	free(text); /* tidy: allow free: jansson's memory */
}

static void send_line(struct admin_link *link, json_t *object)
{
	if (link->stream) {
		send_json(link, object, 0);
		io_stream_write(link->stream, SLICE_LIT("\n"));
	}
	json_decref(object);
}

static void link_free(struct admin_link *link)
{
	list_remove(&link->link);
	buf_fini(&link->line);
	buf_fini(&link->caller);
	mem_free(link);
}

static struct admin_link *link_of(struct admin_sink *sink)
{
	return container_of(sink, struct admin_link, sink);
}

/* Bytes that follow a failed request may be its messages, and no requests. */
static void send_failure(struct admin_link *link, enum err err,
			 struct slice text, bool unknown)
{
	link->refused = true;
	send_line(link, json_pack("{s:i, s:b, s:s, s:o, s:s*}", "v",
				  ADMIN_VERSION, "ok", 0, "error",
				  err_name(err), "text", admin_string(text),
				  "outcome", unknown ? "unknown" : NULL));
}

static void refuse(struct admin_link *link, enum err err, const char *text)
{
	send_failure(link, err, slice_str(text), false);
	io_stream_close(link->stream);
}

static void send_progress(struct admin_sink *sink, json_t *progress)
{
	send_line(link_of(sink), json_pack("{s:i, s:O}", "v", ADMIN_VERSION,
					   "progress", progress));
}

static void resume_input(struct admin_sink *sink)
{
	struct admin_link *link = link_of(sink);

	if (link->stream && link->paused)
		io_stream_resume(link->stream);
	link->paused = false;
}

static bool is_gone(struct admin_sink *sink)
{
	const struct admin_link *link = link_of(sink);

	return !link->stream ||
	       io_stream_peer_state(link->stream) == IO_PEER_GONE;
}

static bool send_items(struct admin_sink *sink, const char *key, json_t *items)
{
	struct admin_link *link = link_of(sink);

	if (!link->stream || json_array_size(items) == 0)
		return true;
	if (link->listing) {
		io_stream_write(link->stream, SLICE_LIT(","));
	} else {
		/* The client may write to a pager, and costs only one page. */
		io_stream_set_stall(link->stream, UINT32_MAX);
		io_stream_write(link->stream,
				SLICE_LIT(ADMIN_RESULT_PREFIX "{\""));
		io_stream_write(link->stream, slice_str(key));
		io_stream_write(link->stream, SLICE_LIT("\":["));
		link->listing = key;
	}
	send_json(link, items, JSON_EMBED);
	return io_stream_queued(link->stream) < IO_STREAM_HIGH;
}

/* Sends the last items, and the result's other members. */
static void finish_listing(struct admin_link *link, json_t *result)
{
	json_t *others = json_copy(result);

	(void)send_items(&link->sink, link->listing,
			 json_object_get(result, link->listing));
	json_object_del(others, link->listing);
	io_stream_write(link->stream, SLICE_LIT("]"));
	if (json_object_size(others) > 0) {
		io_stream_write(link->stream, SLICE_LIT(","));
		send_json(link, others, JSON_EMBED);
	}
	io_stream_write(link->stream, SLICE_LIT("}}\n"));
	json_decref(others);
}

static void send_reply(struct admin_sink *sink, struct admin_reply *reply)
{
	struct admin_link *link = link_of(sink);

	if (!link->stream) {
		link_free(link);
		return;
	}
	if (link->listing && !reply->result)
		io_stream_write(link->stream, SLICE_LIT("\n"));
	if (link->listing && reply->result)
		finish_listing(link, reply->result);
	else if (reply->result)
		send_line(link, json_pack("{s:i, s:b, s:O}", "v", ADMIN_VERSION,
					  "ok", 1, "result", reply->result));
	else
		send_failure(link, reply->err, reply->text, reply->unknown);
	link->listing = NULL;
	if (reply->data.len > 0)
		io_stream_write_buf(link->stream, &reply->data);
	if (link->socket->stopped || link->refused)
		io_stream_close(link->stream);
	else
		resume_input(sink);
}

/* ---- requests ---- */

static void take_line(struct admin_link *link)
{
	json_t *request =
		json_loadb((const char *)link->line.data, link->line.len,
			   JSON_REJECT_DUPLICATES, NULL);
	json_t *args = json_object_get(request, "args");
	const char *name = json_string_value(json_object_get(request, "cmd"));
	json_int_t version = json_integer_value(json_object_get(request, "v"));
	const struct admin_caller caller = admin_operator(
		link->socket->node, buf_cstr(&link->caller), &link->client);

	link->used = true;
	/* It may have held a password. */
	secret_wipe(link->line.data, link->line.len);
	buf_clear(&link->line);
	if (!name || (args && !json_is_object(args)))
		refuse(link, ERR_SYNTAX,
		       "not a request: expected a JSON object "
		       "with \"v\", \"cmd\" and \"args\"");
	else if (version != ADMIN_VERSION)
		refuse(link, ERR_VERSION,
		       "murderctl and murderd use different "
		       "versions of the admin protocol");
	else
		admin_run(&caller, name, args, &link->sink);
	json_decref(request);
}

static size_t stream_input(struct io_stream *stream, struct slice in)
{
	struct admin_link *link = io_stream_owner(stream);
	size_t taken = 0;

	while (taken < in.len && !link->refused) {
		struct slice rest = slice_from(in, taken);
		size_t len = slice_find(rest, '\n');
		size_t more;

		if (link->sink.call) {
			more = admin_input(link->sink.call, rest);
			if (more == 0)
				break;
			taken += more;
			continue;
		}
		if (link->line.len + len > ADMIN_LINE_MAX) {
			io_stream_abort(stream, ERR_LIMIT);
			return in.len;
		}
		buf_add_slice(&link->line, slice_first(rest, len));
		taken += len;
		if (len == rest.len)
			break;
		taken++;
		take_line(link);
	}
	if (link->refused)
		return in.len;
	if (taken < in.len) {
		link->paused = true;
		io_stream_pause(stream);
	}
	return taken;
}

static void stream_up(struct io_stream *stream)
{
	const struct io_addr *peer = io_stream_peer(stream);

	/* The mode of the socket says the same; some systems ignore it. */
	if (peer->kind != IO_ADDR_UNIX ||
	    (peer->local.uid != 0 && peer->local.uid != geteuid()))
		io_stream_abort(stream, ERR_DENIED);
}

static void stream_below(struct io_stream *stream)
{
	struct admin_link *link = io_stream_owner(stream);

	if (link->listing)
		admin_output_taken(link->sink.call);
}

static void stream_closed(struct io_stream *stream, enum err err unused_arg)
{
	struct admin_link *link = io_stream_owner(stream);

	link->stream = NULL;
	if (!link->sink.call)
		link_free(link);
	else
		admin_hang_up(link->sink.call);
}

static const struct io_stream_ops stream_ops = {
	.up = stream_up,
	.input = stream_input,
	.below = stream_below,
	.closed = stream_closed,
};

/* Above the limit the oldest silent one goes: the newest, if all are at work.
 */
static void enforce_limit(struct admin_socket *socket)
{
	struct admin_link *silent = NULL;
	unsigned count = 0;

	LIST_FOREACH (&socket->links, it) {
		struct admin_link *link =
			LIST_ENTRY(it, struct admin_link, link);

		if (!link->stream || link->refused)
			continue;
		count++;
		if (!silent && !link->used)
			silent = link;
	}
	if (count <= ADMIN_CONNECTIONS_MAX || !silent)
		return;
	refuse(silent, ERR_BUSY, "too many connections to the admin socket");
	/* A silent client would not close its end either. */
	if (&silent->link != socket->links.prev)
		io_stream_abort(silent->stream, ERR_BUSY);
}

static void accept_admin(void *arg, struct io_loop *loop,
			 struct io_accepted *accepted)
{
	struct admin_socket *socket = arg;
	struct admin_link *link;

	if (socket->stopped) {
		io_accepted_drop(accepted);
		return;
	}
	link = mem_zalloc(1, sizeof(*link));
	link->socket = socket;
	admin_audit_init(&link->client, socket->node, "admin",
			 ++socket->accepted, io_accepted_peer(accepted));
	buf_printf(&link->caller, "unix:%lu",
		   (unsigned long)link->client.addr.local.uid);
	link->sink = (struct admin_sink){ .progress = send_progress,
					  .items = send_items,
					  .resume = resume_input,
					  .is_gone = is_gone,
					  .end = send_reply };
	list_append(&socket->links, &link->link);
	link->stream =
		io_stream_accept(loop, accepted, NULL, &stream_ops, link);
	enforce_limit(socket);
}

/* ---- life ---- */

enum err admin_socket_open(struct node *node, struct buf *why,
			   struct admin_socket **socket_r)
{
	struct io_listener_config config = {
		.fd = -1,
		.mode = 0600,
		.limit = ADMIN_CONNECTIONS_MAX + ADMIN_IN_TRANSIT,
		.accept = accept_admin,
	};
	struct admin_socket *socket = mem_zalloc(1, sizeof(*socket));
	enum err err = io_place_parse(slice_str(node->settings->admin_socket),
				      &config.place);

	socket->node = node;
	list_init(&socket->links);
	config.arg = socket;
	if (err)
		buf_printf(why, "admin socket \"%s\": %s",
			   node->settings->admin_socket, err_text(err));
	else
		err = io_listener_open(node->main, &node->main, 1, &config, why,
				       &socket->listener);
	if (err) {
		mem_free(socket);
		return err;
	}
	*socket_r = socket;
	return ERR_NONE;
}

void admin_socket_stop(struct admin_socket *socket)
{
	socket->stopped = true;
	io_listener_close(socket->listener);
	LIST_FOREACH_SAFE (&socket->links, it) {
		struct admin_link *link =
			LIST_ENTRY(it, struct admin_link, link);

		if (!link->stream)
			continue;
		if (!link->sink.call)
			io_stream_close(link->stream);
		else if (admin_needs_hang_up(link->sink.call))
			io_stream_abort(link->stream, ERR_UNAVAILABLE);
	}
}

bool admin_socket_drain(struct admin_socket *socket)
{
	LIST_FOREACH (&socket->links, it) {
		struct admin_link *link =
			LIST_ENTRY(it, struct admin_link, link);

		if (link->stream)
			io_stream_abort(link->stream, ERR_UNAVAILABLE);
	}
	return list_empty(&socket->links);
}

void admin_socket_close(struct admin_socket **socketp)
{
	struct admin_socket *socket = *socketp;

	*socketp = NULL;
	MUST(list_empty(&socket->links));
	io_listener_free(&socket->listener);
	mem_free(socket);
}

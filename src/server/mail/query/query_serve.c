/*
 * Answering the queries of other nodes, on the bulk loop. query.c describes the
 * stream. A member that may open a channel for an administrator may send any
 * query.
 */
#include "base/mem.h"
#include "base/pack.h"
#include "node/core/trust/trust.h"
#include "node/mesh/streams.h"
#include "server/core/conn/server.h"
#include "server/mail/query/query_local.h"

struct served {
	struct node *node;
	const struct query_service *service;
};

struct guest {
	struct query query;
	const struct query_service *service;
	struct peer_stream *stream; /* NULL: closed */
	size_t sent;
	enum {
		GUEST_ASKS,
		GUEST_WAITS,
		GUEST_READS,
		GUEST_DONE
	} state;
};

static void guest_free(struct guest *guest)
{
	query_fini(&guest->query);
	mem_free(guest);
}

static void guest_refuse(struct guest *guest, enum err err)
{
	if (guest->stream)
		peer_stream_close(guest->stream, err, err_text(err));
	guest_free(guest);
}

static void guest_write(struct peer_stream *stream)
{
	struct guest *guest = peer_stream_owner(stream);
	struct slice answer = buf_slice(&guest->query.answer);

	if (guest->state != GUEST_READS)
		return;
	guest->sent +=
		peer_stream_write(stream, slice_from(answer, guest->sent));
	if (guest->sent < answer.len)
		return;
	guest->state = GUEST_DONE;
	peer_stream_finish(stream);
}

static void guest_answered(struct query *query)
{
	struct guest *guest = query->owner;
	struct server *server = query->node->server;

	guest->state = GUEST_READS;
	if (query->err || !guest->stream)
		guest_refuse(guest, query->err);
	else
		guest_write(guest->stream);
	__atomic_sub_fetch(&server->uploads, 1, __ATOMIC_SEQ_CST);
}

static size_t guest_input(struct peer_stream *stream, struct slice in)
{
	struct guest *guest = peer_stream_owner(stream);

	if (guest->query.request.len + in.len > QUERY_REQUEST_MAX)
		guest_refuse(guest, ERR_LIMIT);
	else
		buf_add_slice(&guest->query.request, in);
	return in.len;
}

/* The query counts as an upload, so that a stopping node waits for it. */
static void guest_finished(struct peer_stream *stream)
{
	struct guest *guest = peer_stream_owner(stream);
	struct server *server = guest->query.node->server;

	guest->state = GUEST_WAITS;
	__atomic_add_fetch(&server->uploads, 1, __ATOMIC_SEQ_CST);
	if (guest->service->is_closed(guest->query.node)) {
		guest->query.err = ERR_UNAVAILABLE;
		guest_answered(&guest->query);
	} else {
		query_local_start(&guest->query, guest_answered);
	}
}

static void guest_closed(struct peer_stream *stream, enum err err unused_arg,
			 struct slice text unused_arg)
{
	struct guest *guest = peer_stream_owner(stream);

	guest->stream = NULL;
	if (guest->state != GUEST_WAITS)
		guest_free(guest);
}

static const struct query_handler *
handler_find(const struct query_service *service, unsigned kind)
{
	for (size_t i = 0; i < service->count; i++)
		if (service->handlers[i]->kind == kind)
			return service->handlers[i];
	return NULL;
}

static void guest_accept(const struct served *served,
			 struct peer_stream *stream, struct slice head,
			 bool is_backup)
{
	static const struct peer_stream_ops ops = { .octets = guest_input,
						    .room = guest_write,
						    .finished = guest_finished,
						    .closed = guest_closed };
	struct guest *guest = mem_zalloc(1, sizeof(*guest));
	struct query *query = &guest->query;
	struct unpack in = unpack_of(head);

	guest->stream = stream;
	guest->service = served->service;
	query->node = served->node;
	query->home = served->node->bulk_loop;
	query->owner = guest;
	query->group = unpack_u32(&in);
	query->handler = handler_find(
		served->service, is_backup ? QUERY_BACKUP : unpack_u8(&in));
	query->user = is_backup ? 0 : unpack_u64(&in);
	if (!unpack_end(&in))
		guest_refuse(guest, ERR_SYNTAX);
	else if (trust_of(served->node, peer_stream_node(stream)) ==
		 TRUST_WITNESS)
		guest_refuse(guest, ERR_DENIED);
	else if (!query->handler)
		guest_refuse(guest, ERR_VERSION);
	else
		peer_stream_adopt(stream, &ops, guest);
}

static void accept_backup(void *arg, struct peer_stream *stream,
			  struct slice head)
{
	guest_accept(arg, stream, head, true);
}

static void accept_query(void *arg, struct peer_stream *stream,
			 struct slice head)
{
	guest_accept(arg, stream, head, false);
}

void queries_serve(struct node *node, const struct query_service *service)
{
	struct served *served =
		ARENA_NEW(&node->server->configs, struct served);

	*served = (struct served){ node, service };
	node->bulk->accept(node->bulk, PEER_STREAM_BACKUP, accept_backup,
			   served);
	node->bulk->accept(node->bulk, PEER_STREAM_QUERY, accept_query, served);
}

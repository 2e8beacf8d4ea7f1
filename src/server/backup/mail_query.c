/*
 * A backup's requests for mail, here and between nodes (mail_query.h).
 *
 *   here:       read index, or fetch a body -> read on a worker
 *   elsewhere:  each replica in turn, until one answers
 *
 * A stream's head is the group, as u32. The opener sends the request and
 * finishes; the other end sends the answer and finishes, or closes the stream
 * with an error.
 */
#include "server/backup/mail_query.h"

#include "base/mem.h"
#include "base/pack.h"
#include "node/mesh/streams.h"
#include "server/backup/fields.h"
#include "server/backup/mail_read.h"
#include "server/conn/server.h"
#include "server/imap/channel_route.h"
#include "server/imap/imap_service.h"

static struct mail_query *query_of(struct task *task)
{
	return container_of(task, struct mail_query, task);
}

/* ---- this node's replica ---- */

static bool wants_bodies(const struct mail_query *query)
{
	return strcmp(field_string(query->request, "what"), "bodies") == 0;
}

static void local_ended(struct task *task)
{
	query_of(task)->local_done(query_of(task));
}

static void local_end(struct mail_query *query, enum err err)
{
	query->err = err;
	task_post(query->home, &query->task, local_ended);
}

static enum err read_tables(struct mail_query *query)
{
	struct replica *replica = node_replica(query->node, query->group);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	struct store_txn *txn;
	enum err err;

	if (!env || store_read_begin(env, &txn))
		return ERR_UNAVAILABLE;
	err = mail_read_tables(txn, query->request, &query->answer);
	if (store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	store_end(&txn);
	return err;
}

static void local_work(struct task *task)
{
	struct mail_query *query = query_of(task);

	local_end(query,
		  wants_bodies(query)
			  ? mail_read_bodies(query->node->bodies,
					     query->request, &query->answer)
			  : read_tables(query));
}

static void local_read(struct mail_query *query, enum err err)
{
	if (err)
		local_end(query, ERR_UNAVAILABLE);
	else
		task_post(io_pool_executor(query->node->pool), &query->task,
			  local_work);
}

static void index_read(struct read_index *read)
{
	local_read(read->owner, read->err);
}

/* Reading reports a body that could not be fetched. */
static void body_fetched(struct courier_fetch *fetch)
{
	local_read(fetch->owner, ERR_NONE);
}

static void local_start(struct mail_query *query, mail_query_done *done)
{
	struct replica *replica = node_replica(query->node, query->group);

	query->local_done = done;
	query->read =
		(struct read_index){ .home = query->home, .owner = query };
	query->fetch = (struct courier_fetch){ .home = query->home,
					       .owner = query,
					       .group = query->group };
	if (query->group == 0 || !replica || !replica_is_whole(replica))
		local_end(query, ERR_UNAVAILABLE);
	else if (!wants_bodies(query))
		replica_read_index(replica, &query->read, index_read);
	else if (field_to_hash(json_object_get(query->request, "fetch"),
			       &query->fetch.hash))
		courier_fetch(query->node->courier, &query->fetch,
			      body_fetched);
	else
		local_read(query, ERR_NONE);
}

/* ---- asking other nodes, on the bulk loop ---- */

static void remote_next(struct mail_query *query);

static void remote_ended(struct task *task)
{
	query_of(task)->done(query_of(task));
}

static void remote_end(struct mail_query *query, enum err err)
{
	query->err = err;
	task_post(query->home, &query->task, remote_ended);
}

static size_t remote_input(struct peer_stream *stream, struct slice in)
{
	struct mail_query *query = peer_stream_owner(stream);

	if (query->answer.len + in.len > BACKUP_DOCUMENT_MAX) {
		peer_stream_close(stream, ERR_LIMIT, err_text(ERR_LIMIT));
		remote_end(query, ERR_LIMIT);
	} else {
		buf_add_slice(&query->answer, in);
	}
	return in.len;
}

static void remote_closed(struct peer_stream *stream, enum err err,
			  struct slice text unused_arg)
{
	struct mail_query *query = peer_stream_owner(stream);

	if (err == ERR_UNAVAILABLE || err_outcome(err) == OUTCOME_UNKNOWN)
		remote_next(query);
	else
		remote_end(query, err);
}

static void remote_next(struct mail_query *query)
{
	static const struct peer_stream_ops ops = { .octets = remote_input,
						    .closed = remote_closed };
	struct peer_stream *stream = NULL;
	struct buf out = { 0 };

	buf_clear(&query->answer);
	pack_u32(&out, query->group);
	while (!stream && query->tried < query->node_count)
		stream = peer_stream_open(
			query->node->bulk, query->nodes[query->tried++],
			PEER_STREAM_BACKUP, buf_slice(&out), &ops, query);
	buf_clear(&out);
	field_dump(query->request, &out);
	if (!stream) {
		remote_end(query, ERR_UNAVAILABLE);
	} else if (peer_stream_write(stream, buf_slice(&out)) == out.len) {
		peer_stream_finish(stream);
	} else {
		peer_stream_close(stream, ERR_LIMIT, err_text(ERR_LIMIT));
		remote_end(query, ERR_LIMIT);
	}
	buf_fini(&out);
}

static void remote_start(struct task *task)
{
	remote_next(query_of(task));
}

static void tried_here(struct mail_query *query)
{
	struct node *node = query->node;

	if (query->err != ERR_UNAVAILABLE || !node->bulk || node->stopping) {
		query->done(query);
		return;
	}
	if (node_feature_level(node) < BACKUP_LEVEL) {
		if (!node_replica(node, query->group))
			query->err = ERR_VERSION;
		query->done(query);
		return;
	}
	query->node_count = channel_route(node, query->group, query->nodes,
					  CHANNEL_NODES_MAX);
	task_post(node->bulk_loop, &query->task, remote_start);
}

void mail_query_start(struct mail_query *query, mail_query_done *done)
{
	query->done = done;
	local_start(query, tried_here);
}

/* ---- answering other nodes, on the bulk loop ---- */

struct guest {
	struct mail_query query;
	struct peer_stream *stream; /* NULL: closed */
	struct buf text;
	json_t *request;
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
	json_decref(guest->request);
	buf_fini(&guest->text);
	buf_fini(&guest->query.answer);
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

static void guest_answered(struct mail_query *query)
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

	if (guest->text.len + in.len > PEER_ROOM)
		guest_refuse(guest, ERR_LIMIT);
	else
		buf_add_slice(&guest->text, in);
	return in.len;
}

/* The query counts as an upload, so that a stopping node waits for it. */
static void guest_finished(struct peer_stream *stream)
{
	struct guest *guest = peer_stream_owner(stream);
	struct server *server = guest->query.node->server;

	guest->state = GUEST_WAITS;
	guest->request = field_parse(buf_slice(&guest->text));
	guest->query.request = guest->request;
	__atomic_add_fetch(&server->uploads, 1, __ATOMIC_SEQ_CST);
	if (atomic_load(&server->imap->channels_closed)) {
		guest->query.err = ERR_UNAVAILABLE;
		guest_answered(&guest->query);
	} else {
		local_start(&guest->query, guest_answered);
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

/* Any member may ask, as any member may open a channel for an administrator. */
static void guest_accept(void *arg, struct peer_stream *stream,
			 struct slice head)
{
	static const struct peer_stream_ops ops = { .octets = guest_input,
						    .room = guest_write,
						    .finished = guest_finished,
						    .closed = guest_closed };
	struct guest *guest = mem_zalloc(1, sizeof(*guest));
	struct unpack in = unpack_of(head);
	struct node *node = arg;

	guest->stream = stream;
	guest->query = (struct mail_query){ .node = node,
					    .home = node->bulk_loop,
					    .owner = guest,
					    .group = unpack_u32(&in) };
	if (unpack_end(&in))
		peer_stream_adopt(stream, &ops, guest);
	else
		guest_refuse(guest, ERR_SYNTAX);
}

void mail_queries_serve(struct node *node)
{
	node->bulk->accept(node->bulk, PEER_STREAM_BACKUP, guest_accept, node);
}

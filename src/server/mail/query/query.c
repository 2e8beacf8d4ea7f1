/*
 * Starting a query (query.h): this node's replica first, then each other
 * replica in turn until one answers. If this node's disk is sick or has failed
 * to provide a body, its replica comes last. A node without a replica asks them
 * all again for as long as it expects its links to come up.
 *
 * A stream's head is the group (u32), the kind (u8) and the user (u64); for a
 * backup it is only the group. The opener sends the request and finishes. The
 * other end sends the answer and finishes, or closes the stream with an error.
 */
#include "server/mail/query/query.h"

#include "base/pack.h"
#include "node/core/health/disk_health.h"
#include "node/core/node_peers.h"
#include "node/mesh/streams.h"
#include "server/core/conn/server.h"
#include "server/mail/query/channel_route.h"
#include "server/mail/query/query_local.h"

/* How often a waiting query checks whether its node has fallen sick. */
#define WATCH_MS 250

static struct query *query_of(struct task *task)
{
	return container_of(task, struct query, task);
}

static void finish(struct query *query)
{
	if (query->err == QUERY_ERR_OBJECTS)
		query->err = ERR_UNAVAILABLE;
	query->done(query);
}

/* ---- asking other nodes, on the bulk loop ---- */

static void remote_next(struct query *query);

static void remote_ended(struct task *task)
{
	struct query *query = query_of(task);

	if (query->err == ERR_UNAVAILABLE && query->comes_back) {
		query->impatient = false;
		query_local_start(query, finish);
	} else {
		finish(query);
	}
}

static struct timers *bulk_timers(const struct query *query)
{
	return io_loop_timers(peers_bulk_loop(query->node->peers));
}

static void stop_watch(struct query *query)
{
	if (timer_is_set(&query->watch))
		timer_stop(bulk_timers(query), &query->watch);
}

/* The sick node goes back into the route, as a last resort. */
static void watch(struct timer *timer)
{
	struct query *query = container_of(timer, struct query, watch);

	if (!channel_route_has_better(query->node, query->group,
				      peer_stream_node(query->stream))) {
		timer_set(bulk_timers(query), timer, WATCH_MS);
		return;
	}
	peer_stream_close(query->stream, ERR_CANCELLED, "asking another node");
	query->tried--;
	remote_next(query);
}

static void start_watch(struct query *query, struct peer_stream *stream)
{
	query->stream = stream;
	if (!query->node->server->loopback &&
	    !disk_health_avoids(query->node, peer_stream_node(stream)))
		timer_set(bulk_timers(query), &query->watch, WATCH_MS);
}

static void remote_end(struct query *query, enum err err)
{
	stop_watch(query);
	query->err = err;
	task_post(query->home, &query->task, remote_ended);
}

static size_t remote_input(struct peer_stream *stream, struct slice in)
{
	struct query *query = peer_stream_owner(stream);

	if (query->answer.len + in.len > query->handler->answer_max) {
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
	struct query *query = peer_stream_owner(stream);

	if (err == ERR_UNAVAILABLE || err_outcome(err) == OUTCOME_UNKNOWN)
		remote_next(query);
	else
		remote_end(query, err);
}

static struct peer_stream *remote_open(struct query *query, uint32_t node)
{
	static const struct peer_stream_ops ops = { .octets = remote_input,
						    .closed = remote_closed };
	bool is_backup = query->handler->kind == QUERY_BACKUP;
	struct peer_stream *stream;
	struct buf head = { 0 };

	pack_u32(&head, query->group);
	if (!is_backup) {
		pack_u8(&head, (uint8_t)query->handler->kind);
		pack_u64(&head, query->user);
	}
	stream = peer_stream_open(query->node->bulk, node,
				  is_backup ? PEER_STREAM_BACKUP
					    : PEER_STREAM_QUERY,
				  buf_slice(&head), &ops, query);
	buf_fini(&head);
	return stream;
}

static void ask_again(struct timer *timer)
{
	struct query *query = container_of(timer, struct query, again);

	query->tried = 0;
	remote_next(query);
}

static void nobody_answered(struct query *query)
{
	const struct node *node = query->node;

	if (node_peers_are_awaited(node) && !node->stopping &&
	    !node_replica(node, query->group))
		timer_set(bulk_timers(query), &query->again,
			  NODE_LINKS_RETRY_MS);
	else
		remote_end(query, ERR_UNAVAILABLE);
}

static void remote_next(struct query *query)
{
	struct peer_stream *stream = NULL;

	stop_watch(query);
	buf_clear(&query->answer);
	while (!stream && query->tried < query->node_count)
		stream = remote_open(
			query,
			channel_route_next(query->node, query->nodes,
					   query->node_count, &query->tried));
	if (!stream) {
		nobody_answered(query);
	} else if (peer_stream_write(stream, buf_slice(&query->request)) ==
		   query->request.len) {
		start_watch(query, stream);
		peer_stream_finish(stream);
	} else {
		peer_stream_close(stream, ERR_LIMIT, err_text(ERR_LIMIT));
		remote_end(query, ERR_LIMIT);
	}
}

static void remote_start(struct task *task)
{
	remote_next(query_of(task));
}

static void go_remote(struct query *query)
{
	query->tried = 0;
	query->node_count = channel_route(query->node, query->group,
					  query->nodes, QUERY_NODES_MAX);
	task_post(query->node->bulk_loop, &query->task, remote_start);
}

static bool can_go_remote(const struct query *query)
{
	const struct node *node = query->node;

	return node->bulk && !node->stopping;
}

static void tried_here(struct query *query)
{
	query->comes_back = query->unreadable;
	if (query->err != ERR_UNAVAILABLE)
		finish(query);
	else if (can_go_remote(query))
		go_remote(query);
	else
		remote_end(query, ERR_UNAVAILABLE);
}

void query_fini(struct query *query)
{
	buf_fini(&query->request);
	buf_fini(&query->answer);
}

void query_start(struct query *query, query_done *done)
{
	struct node *node = query->node;
	const struct node_group *group = node_group_find(node, query->group);

	query->done = done;
	query->impatient = true;
	query->comes_back =
		group && atomic_load(&group->bypassed) && can_go_remote(query);
	timer_init(&query->watch, watch);
	timer_init(&query->again, ask_again);
	if (query->request.len > QUERY_REQUEST_MAX)
		remote_end(query, ERR_LIMIT);
	else if (query->comes_back || (node->server->loopback && node->bulk &&
				       query->handler->kind != QUERY_BACKUP))
		go_remote(query);
	else
		query_local_start(query, tried_here);
}

static void resume_flow(struct query *query)
{
	flow_resume(query->owner, query->err);
}

struct flow_next query_await(struct flow *flow, struct query *query,
			     unsigned next)
{
	query->node = flow->node;
	query->home = flow->home;
	query->owner = flow;
	query_start(query, resume_flow);
	return flow_wait(next);
}

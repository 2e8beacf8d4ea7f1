/*
 * Both ends of change feeds. Streams are handled on the bulk loop.
 */
#include "server/mail/mailbox/feeds.h"

#include "base/list.h"
#include "base/mem.h"
#include "base/pack.h"
#include "node/mesh/streams.h"
#include "server/core/conn/loop.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/query/channel_route.h"
#include "server/mail/query/query.h"

#define ID_SIZE 8
#define ANY_MAILBOX 0

struct notify_feeds {
	struct node *node;
	const atomic_uint *watches;
	struct list taken;   /* struct feed: from other nodes */
	struct list served;  /* to other nodes */
	atomic_uint serving; /* the length of `served`, for the appliers */
	atomic_uint pending; /* streams and tasks, which a stop waits for */
	atomic_bool stopped;
};

struct feed {
	struct list link;
	struct notify_feeds *feeds;
	struct peer_stream *stream;
	bool is_served;
	bool missed;     /* served: there was no room for some ids */
	struct buf rest; /* taken: the start of an id */
};

/* Work for the bulk loop. */
struct errand {
	struct task task;
	struct notify_feeds *feeds;
	void (*run)(struct notify_feeds *feeds, struct slice data);
	struct buf data;
};

static void errand_run(struct task *task)
{
	struct errand *errand = container_of(task, struct errand, task);
	struct notify_feeds *feeds = errand->feeds;

	errand->run(feeds, buf_slice(&errand->data));
	buf_fini(&errand->data);
	mem_free(errand);
	atomic_fetch_sub(&feeds->pending, 1);
}

/* Counts one more stream or task. False: the node is stopping. */
static bool hold(struct notify_feeds *feeds)
{
	atomic_fetch_add(&feeds->pending, 1);
	if (!atomic_load(&feeds->stopped))
		return true;
	atomic_fetch_sub(&feeds->pending, 1);
	return false;
}

/* After `hold`. Takes the memory of `data`. */
static void post(struct notify_feeds *feeds,
		 void (*run)(struct notify_feeds *, struct slice),
		 struct buf data)
{
	struct errand *errand = mem_zalloc(1, sizeof(*errand));

	errand->feeds = feeds;
	errand->run = run;
	errand->data = data;
	task_post(feeds->node->bulk_loop, &errand->task, errand_run);
}

static void feed_free(struct feed *feed)
{
	struct notify_feeds *feeds = feed->feeds;

	if (feed->is_served)
		atomic_fetch_sub(&feeds->serving, 1);
	list_remove(&feed->link);
	buf_fini(&feed->rest);
	mem_free(feed);
	atomic_fetch_sub(&feeds->pending, 1);
}

static void feed_close(struct feed *feed)
{
	peer_stream_close(feed->stream, ERR_CLOSED, "the feed is not needed");
	feed_free(feed);
}

static void feed_closed(struct peer_stream *stream, enum err err unused_arg,
			struct slice text unused_arg)
{
	feed_free(peer_stream_owner(stream));
}

/* ---- taking feeds ---- */

static void wake_watchers(const struct server *server, struct unpack *in)
{
	size_t count = in->rest.len / ID_SIZE;
	uint64_t *ids = mem_zalloc(count + 1, sizeof(*ids));
	bool any = false;

	for (size_t i = 0; i < count; i++) {
		ids[i] = unpack_u64(in);
		any |= ids[i] == ANY_MAILBOX;
	}
	for (unsigned i = 0; i < server->loop_count; i++) {
		if (any)
			server_loop_publish_all(server->loops[i]);
		else
			server_loop_publish(server->loops[i], ids, count);
	}
	mem_free(ids);
}

/* A watch that begins after a feed was closed opens it again within a second.
 */
static size_t taken_input(struct peer_stream *stream, struct slice in)
{
	struct feed *feed = peer_stream_owner(stream);

	if (atomic_load(feed->feeds->watches) == 0) {
		feed_close(feed);
		return in.len;
	}
	buf_add_slice(&feed->rest, in);

	struct unpack ids = unpack_of(buf_slice(&feed->rest));

	wake_watchers(feed->feeds->node->server, &ids);
	buf_drop(&feed->rest, feed->rest.len - ids.rest.len);
	return in.len;
}

static void open_feed(struct notify_feeds *feeds, uint32_t node)
{
	static const struct peer_stream_ops ops = { .octets = taken_input,
						    .closed = feed_closed };

	LIST_FOREACH (&feeds->taken, it) {
		if (peer_stream_node(
			    LIST_ENTRY(it, struct feed, link)->stream) == node)
			return;
	}
	if (!hold(feeds))
		return;

	struct feed *feed = mem_zalloc(1, sizeof(*feed));

	feed->feeds = feeds;
	list_append(&feeds->taken, &feed->link);
	feed->stream =
		peer_stream_open(feeds->node->bulk, node, PEER_STREAM_FEED,
				 SLICE_NONE, &ops, feed);
	if (!feed->stream)
		feed_free(feed);
}

static void open_feeds(struct notify_feeds *feeds, struct slice nodes)
{
	for (struct unpack in = unpack_of(nodes); in.rest.len > 0;)
		open_feed(feeds, unpack_u32(&in));
}

void notify_feeds_want(struct notify_feeds *feeds, uint32_t group)
{
	uint32_t nodes[QUERY_NODES_MAX];
	struct buf data = { 0 };

	if (!feeds->node->bulk || feeds->node->server->loopback || !hold(feeds))
		return;

	unsigned count =
		channel_route(feeds->node, group, nodes, QUERY_NODES_MAX);

	for (unsigned i = 0; i < count; i++)
		pack_u32(&data, nodes[i]);
	post(feeds, open_feeds, data);
}

/* ---- serving feeds ---- */

/* The stream calls `room` only after a write that it did not take whole. */
static void send_rest(struct peer_stream *stream)
{
	struct feed *feed = peer_stream_owner(stream);

	if (feed->missed)
		pack_u64(&feed->rest, ANY_MAILBOX);
	feed->missed = false;
	buf_drop(&feed->rest,
		 peer_stream_write(stream, buf_slice(&feed->rest)));
}

static void send_ids(struct notify_feeds *feeds, struct slice ids)
{
	LIST_FOREACH (&feeds->served, it) {
		struct feed *feed = LIST_ENTRY(it, struct feed, link);

		if (feed->rest.len > 0) {
			feed->missed = true;
		} else {
			buf_add_slice(&feed->rest, ids);
			send_rest(feed->stream);
		}
	}
}

static void on_mail_applied(void *arg, const struct node_event *event)
{
	struct notify_feeds *feeds = arg;
	struct buf ids = { 0 };

	if (event->mailboxes.count == 0 || atomic_load(&feeds->serving) == 0 ||
	    !hold(feeds))
		return;
	for (size_t i = 0; i < event->mailboxes.count; i++)
		pack_u64(&ids, event->mailboxes.ids[i]);
	post(feeds, send_ids, ids);
}

static size_t ignore_input(struct peer_stream *stream unused_arg,
			   struct slice in)
{
	return in.len;
}

/* A feed starts with ANY_MAILBOX, for what has changed while there was none. */
static void accept_feed(void *arg, struct peer_stream *stream,
			struct slice head unused_arg)
{
	static const struct peer_stream_ops ops = { .octets = ignore_input,
						    .room = send_rest,
						    .closed = feed_closed };
	const struct node *node = arg;
	struct notify_feeds *feeds = node->server->mail->feeds;

	if (!hold(feeds)) {
		peer_stream_close(stream, ERR_UNAVAILABLE,
				  "the node is stopping");
		return;
	}

	struct feed *feed = mem_zalloc(1, sizeof(*feed));

	*feed = (struct feed){ .feeds = feeds,
			       .stream = stream,
			       .is_served = true,
			       .missed = true };
	list_append(&feeds->served, &feed->link);
	atomic_fetch_add(&feeds->serving, 1);
	peer_stream_adopt(stream, &ops, feed);
	send_rest(stream);
}

void notify_feeds_serve(struct node *node)
{
	node->bulk->accept(node->bulk, PEER_STREAM_FEED, accept_feed, node);
}

/* ---- life ---- */

struct notify_feeds *notify_feeds_new(struct node *node,
				      const atomic_uint *watches)
{
	struct notify_feeds *feeds = mem_zalloc(1, sizeof(*feeds));

	feeds->node = node;
	feeds->watches = watches;
	list_init(&feeds->taken);
	list_init(&feeds->served);
	node_subscribe(&node->events, NODE_EVENT_MAIL_APPLIED, on_mail_applied,
		       feeds);
	return feeds;
}

static void close_all(struct notify_feeds *feeds, struct slice data unused_arg)
{
	struct list all;
	struct list *link;

	list_init(&all);
	list_splice(&all, &feeds->taken);
	list_splice(&all, &feeds->served);
	while ((link = list_take(&all)) != NULL)
		feed_close(LIST_ENTRY(link, struct feed, link));
}

void notify_feeds_stop(struct notify_feeds *feeds)
{
	atomic_store(&feeds->stopped, true);
	if (!notify_feeds_are_busy(feeds) || !feeds->node->bulk)
		return;
	atomic_fetch_add(&feeds->pending, 1);
	post(feeds, close_all, (struct buf){ 0 });
}

bool notify_feeds_are_busy(const struct notify_feeds *feeds)
{
	return atomic_load(&feeds->pending) > 0;
}

void notify_feeds_free(struct notify_feeds **feedsp)
{
	mem_free(*feedsp);
	*feedsp = NULL;
}

/*
 * The port's requests of streamed responses: SEND and WAIT.
 *
 * The first WAIT for a set of folders begins to watch them and ends at once, so
 * that the job reads again what has changed before that.
 */
#include "base/mem.h"
#include "io/loop.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "raft/apply/meta.h"
#include "server/core/conn/server.h"
#include "server/protocols/jmap/request.h"
#include "server/mail/mailbox/feeds.h"
#include "server/mail/mailbox/mail_service.h"

#define FEEDS_CHECK_MS 2000 /* a feed that has broken is opened again */
#define NAMES_MAX 256       /* changed names that are looked at */

struct folder_watch {
	struct watcher watcher;
	struct jmap_watch *watch;
	uint64_t root;
	bool has_changed;
};

struct jmap_watch {
	struct jmap_request *request;
	struct server_loop *loop;
	struct folder_watch *folders;
	size_t count;
	uint64_t digest; /* of their ids */
	bool has_changed;
	struct names_follower follower;
	uint64_t names_index; /* of the directory */
	struct timer timer;
	uint64_t until_ms;
};

static void woken(struct task *task)
{
	struct jmap_request *request =
		container_of(task, struct jmap_request, task);

	flow_resume(&request->flow, request->is_ending ? ERR_CLOSED : ERR_NONE);
}

void jmap_request_wake(struct jmap_request *request)
{
	if (request->is_asleep)
		task_post(request->flow.home, &request->task, woken);
	request->is_asleep = false;
}

/* ---- SEND ---- */

static struct flow_next send_bytes(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct jmap_ask_send *ask = &request->ask->send;
	struct http_exchange *exchange = request->link->exchange;

	if (request->is_ending)
		return flow_end(flow, ERR_CLOSED);
	if (ask->head && request->route.endpoint == JMAP_EVENTS)
		http_exchange_finish(exchange);
	if (ask->head)
		jmap_request_respond(request, ask->head, true);
	request->is_streaming = true;
	http_exchange_write(exchange, ask->bytes);
	if (http_exchange_output(exchange)->len == 0)
		return flow_end(flow, ERR_NONE);
	request->is_asleep = true;
	dialog_settle(request->link->dialog);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step send_steps[] = {
	{ "send to the client", send_bytes, THEN_END, WAITS_LONG },
};

const struct flow_table jmap_port_send =
	FLOW_TABLE("a JMAP stream", send_steps);

/* ---- what ends a WAIT ---- */

static bool is_waiting(const struct jmap_watch *watch)
{
	return watch->request->is_asleep &&
	       watch->request->ask->kind == JMAP_ASK_WAIT;
}

static void folder_changed(struct watcher *watcher)
{
	struct folder_watch *folder =
		container_of(watcher, struct folder_watch, watcher);

	folder->has_changed = folder->watch->has_changed = true;
	if (is_waiting(folder->watch))
		jmap_request_wake(folder->watch->request);
}

static void mark_root(struct jmap_watch *watch, struct slice name)
{
	for (struct jmap_open *open = watch->request->ask->wait.opens; open;
	     open = open->next)
		if (name.len == 0 ||
		    slice_eq(open->account.internal, names_root(name)))
			open->is_stale = watch->has_changed = true;
}

/* Only during a WAIT, when no worker has the job. */
static void read_names(struct jmap_watch *watch)
{
	struct directory_change_name change;
	struct directory_walk walk;
	struct store_txn *txn;
	struct meta meta;

	if (!node_read_begin(watch->loop->node, 0, &txn))
		return;
	directory_change_walk(&walk, txn, watch->names_index);
	for (size_t n = 0;
	     n <= NAMES_MAX && directory_change_next(&walk, &change); n++)
		mark_root(watch, n < NAMES_MAX ? change.name : SLICE_NONE);
	directory_walk_end(&walk);
	meta_get(txn, &meta);
	watch->names_index = meta.applied_index;
	store_end(&txn);
}

static void names_changed(struct names_follower *follower)
{
	struct jmap_watch *watch =
		container_of(follower, struct jmap_watch, follower);

	if (!is_waiting(watch))
		return;
	read_names(watch);
	if (watch->has_changed)
		jmap_request_wake(watch->request);
}

static void set_timer(struct jmap_watch *watch)
{
	struct node *node = watch->loop->node;
	uint64_t now_ms = dialog_now_ms(watch->request->link->dialog);
	uint64_t ms = watch->until_ms > now_ms ? watch->until_ms - now_ms : 0;

	for (struct jmap_open *open = watch->request->ask->wait.opens; open;
	     open = open->next)
		if (open->folder_count > 0 &&
		    !node_serving_replica(node, open->group)) {
			notify_feeds_want(node->server->mail->feeds,
					  open->group);
			ms = ms < FEEDS_CHECK_MS ? ms : FEEDS_CHECK_MS;
		}
	timer_set(io_loop_timers(watch->loop->io), &watch->timer, ms);
}

static void timer_fired(struct timer *timer)
{
	struct jmap_watch *watch =
		container_of(timer, struct jmap_watch, timer);

	if (!is_waiting(watch))
		return;
	if (dialog_now_ms(watch->request->link->dialog) < watch->until_ms)
		set_timer(watch);
	else
		jmap_request_wake(watch->request);
}

/* ---- WAIT ---- */

static void unwatch(struct jmap_watch *watch)
{
	for (size_t i = 0; i < watch->count; i++)
		server_loop_unwatch(watch->loop, &watch->folders[i].watcher);
	mem_free(watch->folders);
	watch->folders = NULL;
	watch->count = 0;
}

static void watch_folders(struct jmap_watch *watch, struct jmap_open *opens)
{
	uint64_t digest = 1;
	size_t count = 0;

	for (const struct jmap_open *open = opens; open; open = open->next)
		for (size_t i = 0; i < open->folder_count; i++, count++)
			digest += xxh3(slice_of(&open->folders[i].id,
						sizeof(uint64_t)));
	if (digest == watch->digest)
		return;
	unwatch(watch);
	watch->digest = digest;
	watch->folders = mem_zalloc(count, sizeof(*watch->folders));
	for (const struct jmap_open *open = opens; open; open = open->next)
		for (size_t i = 0; i < open->folder_count; i++) {
			struct folder_watch *folder =
				&watch->folders[watch->count++];

			*folder = (struct folder_watch){
				{ .changed = folder_changed,
				  .rights = folder_changed },
				watch,
				open->account.root,
				true
			};
			list_init(&folder->watcher.link);
			server_loop_watch(watch->loop, &folder->watcher,
					  open->folders[i].id);
			watch->has_changed = true;
		}
}

static struct jmap_watch *watch_of(struct jmap_request *request)
{
	struct jmap_watch *watch = request->watch;
	struct replica *directory = node_directory(request->flow.node);

	if (watch)
		return watch;
	watch = request->watch = mem_zalloc(1, sizeof(*watch));
	watch->request = request;
	watch->loop = request->link->dialog->head.loop;
	watch->follower.changed = names_changed;
	watch->names_index = directory ? replica_applied(directory) : 0;
	list_init(&watch->follower.link);
	timer_init(&watch->timer, timer_fired);
	server_loop_follow(watch->loop, &watch->follower);
	atomic_fetch_add(&watch->loop->node->server->mail->watches, 1);
	return watch;
}

void jmap_watch_free(struct jmap_request *request)
{
	struct jmap_watch *watch = request->watch;

	if (!watch)
		return;
	unwatch(watch);
	server_loop_unfollow(watch->loop, &watch->follower);
	timer_stop(io_loop_timers(watch->loop->io), &watch->timer);
	atomic_fetch_sub(&watch->loop->node->server->mail->watches, 1);
	mem_free(watch);
}

enum {
	SLEEP,
	MARK
};

static struct flow_next sleep_until_news(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct jmap_watch *watch = watch_of(request);

	if (request->is_ending)
		return flow_end(flow, ERR_CLOSED);
	watch->until_ms = dialog_now_ms(request->link->dialog) +
			  request->ask->wait.timeout_ms;
	watch_folders(watch, request->ask->wait.opens);
	read_names(watch);
	set_timer(watch);
	if (watch->has_changed)
		return flow_go(flow, MARK);
	request->is_asleep = true;
	return flow_wait(MARK);
}

static struct flow_next mark(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct jmap_watch *watch = request->watch;
	uint64_t marked = 0;

	for (size_t i = 0; i < watch->count; i++) {
		struct folder_watch *folder = &watch->folders[i];

		if (folder->has_changed && folder->root != marked) {
			marked = folder->root;
			for (struct jmap_open *o = request->ask->wait.opens; o;
			     o = o->next)
				o->is_stale |= o->account.root == marked;
		}
		folder->has_changed = false;
	}
	watch->has_changed = false;
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step wait_steps[] = {
	[SLEEP] = { "wait for changes", sleep_until_news, THEN(MARK),
		    WAITS_LONG },
	[MARK] = { "mark the accounts", mark, THEN_END },
};

const struct flow_table jmap_port_wait = FLOW_TABLE("JMAP events", wait_steps);

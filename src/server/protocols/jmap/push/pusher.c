/*
 * The users who have push subscriptions, and their turns (push.h).
 *
 * One scan of the directory finds them, and its events keep the set current.
 */
#include "server/protocols/jmap/push/pusher.h"

#include "base/compare.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "cluster/directory/secrets/secrets.h"
#include "cluster/directory/directory_fsm.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "server/protocols/jmap/push/push.h"

#define ROUNDS_MAX 32 /* at once */
#define TICK_MS 2000
#define SCAN_USERS 4096   /* in one transaction */
#define SCAN_GAP_MS 10000 /* between two scans */

/* A replica may show that it leads only a moment after the event. */
#define REVIEWS 3

static bool is_on(const struct jmap_pusher *pusher)
{
	return atomic_load(&pusher->is_on);
}

static struct timers *timers_of(const struct jmap_pusher *pusher)
{
	return io_loop_timers(pusher->loop->io);
}

static void want_tick(struct jmap_pusher *pusher)
{
	if (is_on(pusher) && !timer_is_set(&pusher->tick))
		timer_repeat(timers_of(pusher), &pusher->tick, TICK_MS);
}

/* ---- turns ---- */

static void run_due(struct jmap_pusher *pusher)
{
	struct list *link;

	while (is_on(pusher) && pusher->rounds < ROUNDS_MAX &&
	       (link = list_take(&pusher->due))) {
		struct push_user *user =
			LIST_ENTRY(link, struct push_user, in_due);

		user->is_queued = false;
		pusher->rounds++;
		atomic_fetch_add(&pusher->pending, 1);
		push_round_start(user);
	}
}

static void user_is_due(struct timer *timer)
{
	struct push_user *user = container_of(timer, struct push_user, timer);

	if (user->round) {
		user->is_due_again = true;
	} else if (!user->is_queued) {
		user->is_queued = true;
		list_append(&user->pusher->due, &user->in_due);
		run_due(user->pusher);
	}
}

void push_schedule(struct push_user *user, uint64_t delay_ms)
{
	if (!timer_is_set(&user->timer) ||
	    user->timer.at_ms > push_now_ms(user->pusher) + delay_ms)
		timer_set(timers_of(user->pusher), &user->timer, delay_ms);
}

/* ---- users ---- */

static struct push_user *find_user(struct jmap_pusher *pusher, uint64_t id)
{
	struct tree_node *node = tree_find(&pusher->users, &id);

	return node ? TREE_ENTRY(node, struct push_user, node) : NULL;
}

/* Anything about the user may have changed. `name` may be empty. */
static void touch(struct push_user *user, struct slice name)
{
	if (name.len > 0) {
		buf_set(&user->name, name);
	}
	user->poll_at_ms = 0;
	user->is_due_again |= user->round != NULL;
	push_schedule(user, PUSH_COALESCE_MS);
}

static void add_user(struct jmap_pusher *pusher, uint64_t id, struct slice name)
{
	struct push_user *user = find_user(pusher, id);

	if (!user) {
		user = mem_zalloc(1, sizeof(*user));
		user->pusher = pusher;
		user->id = id;
		timer_init(&user->timer, user_is_due);
		list_init(&user->accounts);
		list_init(&user->subscriptions);
		(void)tree_insert(&pusher->users, &user->node);
		want_tick(pusher);
	}
	touch(user, name);
}

void push_stop_serving(struct push_user *user)
{
	LIST_FOREACH_SAFE (&user->accounts, it)
		push_account_free(LIST_ENTRY(it, struct push_account, link));
	LIST_FOREACH_SAFE (&user->subscriptions, it)
		push_subscription_free(
			LIST_ENTRY(it, struct push_subscription, link));
	user->is_served = false;
	user->poll_at_ms = 0;
}

static void free_user(struct push_user *user)
{
	push_stop_serving(user);
	timer_stop(timers_of(user->pusher), &user->timer);
	if (user->is_queued)
		list_remove(&user->in_due);
	tree_remove(&user->pusher->users, &user->node);
	buf_fini(&user->name);
	mem_free(user);
}

void push_round_ended(struct push_user *user, bool keeps)
{
	struct jmap_pusher *pusher = user->pusher;

	user->round = NULL;
	pusher->rounds--;
	if (!is_on(pusher) || (!keeps && !user->is_due_again)) {
		free_user(user);
	} else if (user->is_due_again) {
		user->is_due_again = false;
		push_schedule(user, PUSH_COALESCE_MS);
	}
	run_due(pusher);
	atomic_fetch_sub(&pusher->pending, 1);
}

bool push_find_subscriber(const struct node *node, struct store_txn *txn,
			  uint64_t id, struct buf *name)
{
	struct directory_walk walk;
	struct annotation entry;
	struct buf value = { 0 };
	bool has_one;

	annotation_walk(&walk, txn, ANNOTATION_SERVER, id,
			SLICE_LIT(SECRETS_SUBSCRIPTIONS));
	has_one = annotation_next(&walk, &entry);
	if (has_one && name &&
	    sealer_open(&node->sealer, entry.value, &value)) {
		json_t *record = jmap_push_record(
			slice_from(entry.name, strlen(PUSH_ANNOTATIONS)),
			buf_slice(&value));

		buf_add_slice(name,
			      jmap_slice(json_object_get(record, "user")));
		json_decref(record);
	}
	directory_walk_end(&walk);
	secret_fini(&value);
	return has_one;
}

/* ---- the scan ---- */

enum {
	READ,
	TAKE
};

/* `found` gets the id, the name and a NUL of each. */
static enum err read_users(struct flow *flow, struct store_txn *txn)
{
	struct jmap_pusher *pusher = flow->owner;
	struct directory_walk walk;
	struct directory_user user;
	size_t count = 0;

	buf_clear(&pusher->found);
	directory_user_walk(&walk, txn, buf_slice(&pusher->scanned));
	for (; count < SCAN_USERS && directory_user_next(&walk, &user); count++)
		if (push_find_subscriber(flow->node, txn, user.id, NULL)) {
			buf_add(&pusher->found, &user.id, sizeof(user.id));
			buf_add_slice(&pusher->found, user.name);
			buf_add_octet(&pusher->found, 0);
		}
	buf_clear(&pusher->scanned);
	if (count == SCAN_USERS)
		buf_add_slice(&pusher->scanned, user.name);
	directory_walk_end(&walk);
	return ERR_NONE;
}

static struct flow_next scan_some(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, read_users, TAKE);
}

static struct flow_next take_found(struct flow *flow)
{
	struct jmap_pusher *pusher = flow->owner;
	struct slice rest = buf_slice(&pusher->found);
	uint64_t id;

	if (!is_on(pusher))
		return flow_end(flow, ERR_CLOSED);
	while (rest.len > 0) {
		memcpy(&id, rest.data, sizeof(id));
		rest = slice_from(rest, sizeof(id));
		add_user(pusher, id, slice_cut(&rest, 0));
	}
	return pusher->scanned.len > 0 ? flow_go(flow, READ)
				       : flow_end(flow, ERR_NONE);
}

static const struct flow_step scan_steps[] = {
	[READ] = { "read some users", scan_some, THEN(TAKE) },
	[TAKE] = { "take those with subscriptions", take_found, THEN(READ) },
};

static const struct flow_table scan_table =
	FLOW_TABLE("the search for push subscriptions", scan_steps);

static void scan_ended(struct flow *flow)
{
	struct jmap_pusher *pusher = flow->owner;

	if (flow->err) {
		pusher->wants_scan = true;
		pusher->scanned_ms = 0;
	}
	if (pusher->wants_scan)
		want_tick(pusher);
	atomic_fetch_sub(&pusher->pending, 1);
}

static void want_scan(struct jmap_pusher *pusher)
{
	uint64_t now_ms = push_now_ms(pusher);

	pusher->wants_scan = flow_is_active(&pusher->scan) ||
			     (pusher->scanned_ms &&
			      now_ms < pusher->scanned_ms + SCAN_GAP_MS);
	if (pusher->wants_scan) {
		want_tick(pusher);
		return;
	}
	pusher->scanned_ms = now_ms;
	buf_clear(&pusher->scanned);
	atomic_fetch_add(&pusher->pending, 1);
	flow_start(&pusher->scan, &scan_table, scan_ended);
}

/* ---- the tick ---- */

static void review(struct jmap_pusher *pusher)
{
	TREE_FOREACH (&pusher->users, it) {
		struct push_user *user = TREE_ENTRY(it, struct push_user, node);

		if (!user->is_served)
			push_schedule(user, PUSH_COALESCE_MS);
	}
}

static void tick(struct timer *timer)
{
	struct jmap_pusher *pusher =
		container_of(timer, struct jmap_pusher, tick);

	push_check_feeds(pusher);
	if (pusher->reviews > 0) {
		pusher->reviews--;
		review(pusher);
	}
	if (pusher->wants_scan && is_on(pusher))
		want_scan(pusher);
	if (!tree_empty(&pusher->users))
		want_tick(pusher);
}

/* ---- news from other threads ---- */

enum news_kind {
	NEWS_SWITCHED, /* is_on has changed */
	NEWS_STOPPING,
	NEWS_LEADING,
	NEWS_ANY,
	NEWS_USER,  /* id, and perhaps the name */
	NEWS_NOTES, /* id: of the user whose notes about push have changed */
	NEWS_ROOT,  /* id: the hash of its name */
};

struct news_item {
	enum news_kind kind;
	uint64_t id;
	size_t name_len; /* the name follows */
};

struct news {
	struct task task;
	struct jmap_pusher *pusher;
	struct buf items;
};

static void forget_all(struct jmap_pusher *pusher)
{
	struct tree_node *next;

	for (struct tree_node *at = tree_first(&pusher->users); at; at = next) {
		struct push_user *user = TREE_ENTRY(at, struct push_user, node);

		next = tree_next(at);
		if (user->round)
			push_round_abandon(user->round);
		else
			free_user(user);
	}
	push_check_feeds(pusher);
	timer_stop(timers_of(pusher), &pusher->tick);
	pusher->scanned_ms = 0;
}

static void find_subscriber(struct jmap_pusher *pusher, uint64_t id)
{
	struct buf name = { 0 };
	struct store_txn *txn;
	bool has_one;

	if (!node_read_begin(pusher->node, 0, &txn)) {
		want_scan(pusher);
		return;
	}
	has_one = push_find_subscriber(pusher->node, txn, id, &name);
	if (has_one && login_user_owns_name(txn, buf_slice(&name), id))
		add_user(pusher, id, buf_slice(&name));
	else if (has_one) /* the user was renamed, or the key is not here */
		want_scan(pusher);
	store_end(&txn);
	buf_fini(&name);
}

static void take_item(struct jmap_pusher *pusher, const struct news_item *item,
		      struct slice name)
{
	bool is_of_user = item->kind == NEWS_USER || item->kind == NEWS_NOTES;
	struct push_user *user =
		is_of_user ? find_user(pusher, item->id) : NULL;

	if (item->kind == NEWS_STOPPING)
		push_hosts_stop(pusher);
	if (!is_on(pusher)) {
		forget_all(pusher);
	} else if (user) {
		/* The scan may have read the name before this rename. */
		if (flow_is_active(&pusher->scan) && name.len > 0 &&
		    !slice_eq(name, buf_slice(&user->name)))
			want_scan(pusher);
		touch(user, name);
	} else if (item->kind == NEWS_NOTES || name.len > 0) {
		find_subscriber(pusher, item->id);
	} else if (item->kind == NEWS_ROOT) {
		push_root_changed(pusher, item->id);
	} else if (item->kind == NEWS_LEADING) {
		pusher->reviews = REVIEWS;
		review(pusher);
	} else if (!is_of_user) {
		want_scan(pusher);
	}
}

static void take_news(struct task *task)
{
	struct news *news = container_of(task, struct news, task);
	struct jmap_pusher *pusher = news->pusher;
	struct news_item item;

	for (size_t at = 0; at < news->items.len; at += item.name_len) {
		memcpy(&item, news->items.data + at, sizeof(item));
		at += sizeof(item);
		take_item(pusher, &item,
			  slice_of(news->items.data + at, item.name_len));
	}
	buf_fini(&news->items);
	mem_free(news);
	atomic_fetch_sub(&pusher->pending, 1);
}

static void add_item(enum news_kind kind, uint64_t id, struct slice name,
		     struct buf *items)
{
	const struct news_item item = { kind, id, name.len };

	buf_add(items, &item, sizeof(item));
	buf_add_slice(items, name);
}

/* Takes the buffer. */
static void post_news(struct jmap_pusher *pusher, struct buf items)
{
	struct news *news = mem_alloc(sizeof(*news));

	*news = (struct news){ .pusher = pusher, .items = items };
	atomic_fetch_add(&pusher->pending, 1);
	task_post(pusher->loop->executor, &news->task, take_news);
}

static void post_kind(struct jmap_pusher *pusher, enum news_kind kind)
{
	struct buf items = { 0 };

	add_item(kind, 0, SLICE_NONE, &items);
	post_news(pusher, items);
}

static void add_event(const struct directory_event *event, struct buf *items)
{
	struct slice name;
	uint64_t user;

	if (event->kind == DIRECTORY_EVENT_MANY)
		add_item(NEWS_ANY, 0, SLICE_NONE, items);
	else if (event->kind == DIRECTORY_EVENT_USER)
		add_item(NEWS_USER, event->id, event->name, items);
	else if (event->kind == DIRECTORY_EVENT_SUBSCRIPTION)
		add_item(NEWS_USER, event->id, SLICE_NONE, items);
	else if (event->kind == DIRECTORY_EVENT_MAILBOX && event->name.len > 0)
		add_item(NEWS_ROOT, xxh3(names_root(event->name)), SLICE_NONE,
			 items);
	else if (event->kind == DIRECTORY_EVENT_ANNOTATION &&
		 annotation_of_event(event->name, &user, &name))
		add_item(slice_has_prefix(name, SLICE_LIT(PUSH_ANNOTATIONS))
				 ? NEWS_NOTES
				 : NEWS_USER,
			 user, SLICE_NONE, items);
}

/* It counts as pending first, so a stop cannot end the loop before the post. */
static void post_if_on(struct jmap_pusher *pusher, struct buf items)
{
	atomic_fetch_add(&pusher->pending, 1);
	if (items.len > 0 && is_on(pusher))
		post_news(pusher, items);
	else
		buf_fini(&items);
	atomic_fetch_sub(&pusher->pending, 1);
}

static void on_applied(void *arg, const struct node_event *event)
{
	struct buf items = { 0 };

	if (!is_on(arg))
		return;
	for (size_t i = 0; i < event->directory.count; i++)
		add_event(&event->directory.events[i], &items);
	post_if_on(arg, items);
}

static void on_leading(void *arg, const struct node_event *event unused_arg)
{
	struct buf items = { 0 };

	add_item(NEWS_LEADING, 0, SLICE_NONE, &items);
	post_if_on(arg, items);
}

static void on_reloaded(void *arg, const struct node_event *event unused_arg)
{
	struct jmap_pusher *pusher = arg;
	bool wanted = pusher->node->settings->jmap_push_hosts.count > 0 &&
		      !pusher->node->stopping && !pusher->node->outbound_off;

	if (atomic_exchange(&pusher->is_on, wanted) != wanted)
		post_kind(pusher, NEWS_SWITCHED);
}

/* ---- the service ---- */

struct jmap_pusher *jmap_pusher_new(struct node *node)
{
	struct jmap_pusher *pusher = mem_zalloc(1, sizeof(*pusher));

	pusher->node = node;
	pusher->loop = node->server->loops[0];
	tree_init(&pusher->users, compare_u64,
		  TREE_KEY(struct push_user, node, id));
	push_watches_init(pusher);
	list_init(&pusher->due);
	list_init(&pusher->hosts);
	timer_init(&pusher->tick, tick);
	flow_init(&pusher->scan, node, pusher->loop->io, pusher);
	node_subscribe(&node->events, NODE_EVENT_DIRECTORY_APPLIED, on_applied,
		       pusher);
	node_subscribe(&node->events, NODE_EVENT_LEADING, on_leading, pusher);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, on_reloaded, pusher);
	node_subscribe(&node->events, NODE_EVENT_OUTBOUND_CHANGED, on_reloaded,
		       pusher);
	on_reloaded(pusher, NULL);
	return pusher;
}

void jmap_pusher_stop(struct jmap_pusher *pusher)
{
	atomic_store(&pusher->is_on, false);
	post_kind(pusher, NEWS_STOPPING);
}

bool jmap_pusher_is_busy(const struct jmap_pusher *pusher)
{
	return atomic_load(&pusher->pending) > 0;
}

void jmap_pusher_free(struct jmap_pusher **pusherp)
{
	struct jmap_pusher *pusher = *pusherp;

	*pusherp = NULL;
	push_hosts_free(pusher);
	secret_fini(&pusher->identity);
	buf_fini(&pusher->groups);
	buf_fini(&pusher->scanned);
	buf_fini(&pusher->found);
	mem_free(pusher);
}

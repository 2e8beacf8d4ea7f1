/*
 * The hubs of hub.h. Every watch of a loop sees every event of the directory,
 * so the check whether an event concerns it must be cheap. Only a watch that is
 * concerned lists its mailboxes again.
 */
#include "server/protocols/imap/notify/hub.h"

#include "base/mem.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/directory_fsm.h"
#include "node/core/node_read.h"
#include "server/protocols/imap/imap_service.h"
#include "server/mail/mailbox/feeds.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/protocols/imap/notify/watch_impl.h"

/* How soon a feed is opened again, or to a new replica. */
#define FEEDS_CHECK_MS 1000

/* Mailbox events of one batch that are looked at; more concern every watch. */
#define MAILBOX_EVENTS_MAX 32

struct hub {
	struct notify_service *service;
	struct server_loop *loop;
	struct list watches;
	atomic_uint count; /* of them, for the applier */
	struct timer timer;
};

struct notify_service {
	struct node *node;
	struct mail_service *mail;
	struct hub hubs[SERVER_LOOPS_MAX];
};

static struct hub *hub_of(const struct notify_watch *watch)
{
	struct server_loop *loop = watch->lister.loop;

	return &loop->node->server->imap->notify->hubs[loop->number];
}

/* ---- feeds ---- */

static void want_feeds(struct hub *hub, uint32_t group)
{
	if (!node_serving_replica(hub->service->node, group))
		notify_feeds_want(hub->service->mail->feeds, group);
}

void notify_hub_add_group(struct notify_watch *watch, uint32_t group)
{
	want_feeds(hub_of(watch), group);
}

static void check_feeds(struct timer *timer)
{
	struct hub *hub = container_of(timer, struct hub, timer);
	struct uidset groups = { 0 };

	LIST_FOREACH (&hub->watches, it) {
		const struct notify_watch *watch =
			LIST_ENTRY(it, struct notify_watch, link);

		for (const struct watch_group *g = watch->groups; g;
		     g = g->next) {
			if (g->in_use)
				uidset_add(&groups, g->number, g->number);
		}
	}
	for (uint64_t i = 0; i < uidset_size(&groups); i++)
		want_feeds(hub, uidset_nth(&groups, i));
	uidset_fini(&groups);
	timer_set(io_loop_timers(hub->loop->io), timer, FEEDS_CHECK_MS);
}

/* ---- events of the directory ---- */

struct batch {
	struct task task;
	struct hub *hub;
	struct arena arena;
	struct directory_event *events;
	size_t count;
	size_t mailbox_events;
};

/* An event of a mailbox, and that mailbox as it is now. */
struct change {
	const struct directory_event *event;
	struct store_txn *txn;
	bool found;
	struct directory_mailbox mailbox;
	struct buf scratch;
};

/* Whether the user sees the mailbox now, or did in the last listing. */
static bool sees(const struct notify_watch *watch, struct change *change)
{
	const struct mail_user *user = &watch->lister.user;
	struct permit permit;

	if (names_is_owner(change->event->name, buf_slice(&user->name)))
		return true;
	if (!watch->reaches_others)
		return false;
	/* A listing under way may have it, although the last one does not. */
	if (actor_is_administrator(&user->actor) || !change->txn ||
	    watch->listing)
		return true;
	buf_clear(&change->scratch);
	if (namespace_to_client(&user->ns, change->event->name,
				&change->scratch) &&
	    notify_find_name(watch->tracker.now, buf_slice(&change->scratch)))
		return true;
	if (!change->found)
		return false;
	permit =
		permit_for_mailbox(change->txn, &user->actor, &change->mailbox);
	return permit_allows(&permit, ACTION_LIST);
}

static void pass_annotation(struct notify_watch *watch,
			    const struct directory_event *event)
{
	uint64_t user;
	struct slice entry;

	if (!annotation_of_event(event->name, &user, &entry) ||
	    (user != ANNOTATION_SHARED && user != watch->lister.user.id) ||
	    !slice_has_prefix(entry,
			      slice_str(user ? "/private/" : "/shared/")))
		return;
	if (event->id == ANNOTATION_SERVER || watch->names_stale ||
	    watch->listing || notify_find_id(watch->tracker.now, event->id)) {
		notify_metadata_changed(&watch->tracker, event->id, entry);
		notify_watch_wake(watch);
	}
}

static void pass_event(struct notify_watch *watch, struct change *change,
		       bool many)
{
	const uint32_t metadata =
		NOTIFY_MAILBOX_METADATA | NOTIFY_SERVER_METADATA;
	const struct directory_event *event = change->event;
	bool own = event->id == watch->lister.user.id;
	bool relist = true;

	if (event->kind == DIRECTORY_EVENT_ANNOTATION) {
		pass_annotation(watch, event);
		return;
	}
	if (event->kind == DIRECTORY_EVENT_MANY &&
	    (watch->tracker.request->events & metadata))
		notify_overflow(&watch->tracker,
				"too much has changed at once");
	else if (event->kind == DIRECTORY_EVENT_MAILBOX)
		relist = watch->names_stale || many || event->name.len == 0 ||
			 sees(watch, change);
	else if (event->kind == DIRECTORY_EVENT_SUBSCRIPTION)
		relist = own;
	else if (event->kind ==
		 DIRECTORY_EVENT_USER) /* may have moved to another group */
		relist = own || (watch->reaches_others && watch->has_others);
	if (relist) {
		watch->names_stale = true;
		notify_watch_wake(watch);
	}
}

static void pass_batch(struct task *task)
{
	struct batch *batch = container_of(task, struct batch, task);
	struct hub *hub = batch->hub;
	bool many = batch->mailbox_events > MAILBOX_EVENTS_MAX;
	struct change change = { .txn = NULL };

	if (list_empty(&hub->watches) ||
	    !node_read_begin(hub->service->node, 0, &change.txn))
		change.txn = NULL;
	for (size_t i = 0; i < batch->count; i++) {
		change.event = &batch->events[i];
		change.found =
			change.txn &&
			change.event->kind == DIRECTORY_EVENT_MAILBOX &&
			change.event->name.len > 0 &&
			directory_mailbox_find(change.txn, change.event->name,
					       &change.mailbox);
		LIST_FOREACH (&hub->watches, it)
			pass_event(LIST_ENTRY(it, struct notify_watch, link),
				   &change, many);
	}
	if (change.txn)
		store_end(&change.txn);
	buf_fini(&change.scratch);
	arena_fini(&batch->arena);
	mem_free(batch);
}

static bool is_of_interest(enum directory_event_kind kind)
{
	return kind == DIRECTORY_EVENT_MAILBOX ||
	       kind == DIRECTORY_EVENT_USER ||
	       kind == DIRECTORY_EVENT_SUBSCRIPTION ||
	       kind == DIRECTORY_EVENT_MIGRATION ||
	       kind == DIRECTORY_EVENT_ANNOTATION ||
	       kind == DIRECTORY_EVENT_MANY;
}

static void post_batch(struct hub *hub, const struct directory_event *events,
		       size_t count)
{
	struct batch *batch = mem_zalloc(1, sizeof(*batch));

	batch->hub = hub;
	batch->events = arena_zalloc(&batch->arena, count + 1, sizeof(*events));
	for (size_t i = 0; i < count; i++) {
		if (!is_of_interest(events[i].kind) ||
		    (events[i].kind == DIRECTORY_EVENT_MAILBOX &&
		     ++batch->mailbox_events > MAILBOX_EVENTS_MAX + 1))
			continue;
		batch->events[batch->count] = events[i];
		batch->events[batch->count++].name =
			arena_slice(&batch->arena, events[i].name);
	}
	task_post(hub->loop->executor, &batch->task, pass_batch);
}

/* On the applier. A watch that enters later lists its mailboxes later too. */
static void on_directory_applied(void *arg, const struct node_event *event)
{
	struct notify_service *service = arg;

	for (unsigned i = 0;
	     i < SERVER_LOOPS_MAX && atomic_load(&service->mail->watches) > 0;
	     i++) {
		if (atomic_load(&service->hubs[i].count) > 0)
			post_batch(&service->hubs[i], event->directory.events,
				   event->directory.count);
	}
}

/* ---- life ---- */

void notify_hub_enter(struct notify_watch *watch)
{
	struct hub *hub = hub_of(watch);

	if (!hub->loop)
		hub->loop = watch->lister.loop;
	list_append(&hub->watches, &watch->link);
	atomic_fetch_add(&hub->service->mail->watches, 1);
	if (atomic_fetch_add(&hub->count, 1) == 0)
		timer_set(io_loop_timers(hub->loop->io), &hub->timer,
			  FEEDS_CHECK_MS);
}

void notify_hub_leave(struct notify_watch *watch)
{
	struct hub *hub = hub_of(watch);

	list_remove(&watch->link);
	atomic_fetch_sub(&hub->service->mail->watches, 1);
	if (atomic_fetch_sub(&hub->count, 1) == 1)
		timer_stop(io_loop_timers(hub->loop->io), &hub->timer);
}

struct notify_service *notify_service_new(struct server *server)
{
	struct node *node = server->node;
	struct notify_service *service = mem_zalloc(1, sizeof(*service));

	service->node = node;
	service->mail = server->mail;
	for (size_t i = 0; i < SERVER_LOOPS_MAX; i++) {
		service->hubs[i].service = service;
		list_init(&service->hubs[i].watches);
		timer_init(&service->hubs[i].timer, check_feeds);
	}
	node_subscribe(&node->events, NODE_EVENT_DIRECTORY_APPLIED,
		       on_directory_applied, service);
	return service;
}

void notify_service_free(struct notify_service **servicep)
{
	mem_free(*servicep);
	*servicep = NULL;
}

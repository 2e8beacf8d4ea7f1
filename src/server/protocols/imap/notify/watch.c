/*
 * A watch keeps its tracker up to date:
 *
 *   a directory event concerns it (hub.c)  -> LIST of all names
 *   a mailbox is new in the listing, or
 *   a replica or a feed reports a change   -> a query of its group (counts.h)
 *
 * Both read after a read index, at whichever replica answers, so the counts
 * never go back and no node is special. What fails is tried again.
 */
#include "server/protocols/imap/notify/watch.h"

#include "base/mem.h"
#include "imap/session/session.h"
#include "server/protocols/imap/imap_service.h"
#include "server/protocols/imap/notify/counts.h"
#include "server/protocols/imap/notify/hub.h"
#include "server/protocols/imap/notify/watch_impl.h"

/* The least time between two requests, unless the session waits for them. */
#define LIST_GAP_MS 100
#define QUERY_GAP_MS 20
#define RETRY_MS 1000

#define BASIS_NAMES_MIN 100 /* fewer are listed again without a check */

static uint64_t now_ms(const struct notify_watch *watch)
{
	return dialog_now_ms(&watch->owner->dialog);
}

static struct timers *timers_of(const struct notify_watch *watch)
{
	return io_loop_timers(watch->lister.loop->io);
}

void notify_watch_wake(struct notify_watch *watch)
{
	if (!timer_is_set(&watch->timer) || watch->timer.at_ms > now_ms(watch))
		timer_set(timers_of(watch), &watch->timer, 0);
}

/* ---- counts ---- */

static void mark_stale(struct watch_slot *slot)
{
	slot->mailbox->stale = true;
	slot->group->stale = true;
}

static void mailbox_changed(struct watcher *watcher)
{
	struct watch_slot *slot =
		container_of(watcher, struct watch_slot, watcher);

	mark_stale(slot);
	notify_watch_wake(slot->group->watch);
}

/* The hub passes changes of rights on. */
static void rights_changed(struct watcher *watcher unused_arg)
{
}

/* A mailbox that is not in the group has moved or gone: the names say which. */
static void take_counts(struct watch_group *group)
{
	struct notify_watch *watch = group->watch;
	struct unpack ids = unpack_of(buf_slice(&group->query.request));
	struct unpack answer = unpack_of(buf_slice(&group->query.answer));
	const struct slice both[] = { ids.rest, answer.rest };
	uint64_t digest = xxh3_pieces(both, ARRAY_LEN(both));

	if (!group->query.err && digest == group->taken)
		return;
	group->taken = digest;
	for (unpack_u64(&ids); ids.rest.len > 0;) {
		struct notify_mailbox *mailbox =
			notify_find_id(watch->tracker.now, unpack_u64(&ids));
		struct notify_counts counts;
		bool read = !group->query.err &&
			    notify_counts_unpack(&answer, &counts);

		if (!mailbox || !notify_is_watched(mailbox) ||
		    mailbox->listed.group != group->number)
			continue;
		if (read) {
			notify_set_counts(&watch->tracker, mailbox, counts);
			continue;
		}
		mailbox->stale = true;
		group->stale = true;
		group->taken = 0;
		group->not_before_ms = now_ms(watch) + RETRY_MS;
		watch->names_stale |= !group->query.err;
	}
}

static void queried(struct query *query)
{
	struct watch_group *group = query->owner;

	group->querying = false;
	group->ended = group->began;
	group->not_before_ms = now_ms(group->watch) + QUERY_GAP_MS;
	take_counts(group);
	query_fini(query);
	notify_watch_wake(group->watch);
}

static void start_query(struct watch_group *group)
{
	struct notify_watch *watch = group->watch;
	struct server_loop *loop = watch->lister.loop;

	group->query = (struct query){
		.node = loop->node,
		.home = loop->executor,
		.owner = group,
		.handler = &notify_counts_query,
		.group = group->number,
		.user = watch->lister.user.id,
	};
	pack_u64(&group->query.request, watch->lister.user.id);
	for (size_t i = 0; i < watch->slot_count; i++) {
		struct notify_mailbox *mailbox = watch->slots[i].mailbox;

		if (watch->slots[i].group == group && mailbox->stale) {
			pack_u64(&group->query.request, mailbox->listed.id);
			mailbox->stale = false;
		}
	}
	group->stale = false;
	group->querying = true;
	group->began = ++watch->clock;
	query_start(&group->query, queried);
}

/* ---- what is watched ---- */

static struct watch_group *group_of(struct notify_watch *watch, uint32_t number)
{
	struct watch_group *group = watch->groups;

	while (group && group->number != number)
		group = group->next;
	if (group)
		return group;
	group = mem_zalloc(1, sizeof(*group));
	group->next = watch->groups;
	group->watch = watch;
	group->number = number;
	watch->groups = group;
	notify_hub_add_group(watch, number);
	return group;
}

static void free_slots(struct server_loop *loop, struct watch_slot *slots,
		       size_t count)
{
	for (size_t i = 0; i < count; i++)
		server_loop_unwatch(loop, &slots[i].watcher);
	mem_free(slots);
}

static void add_slot(struct notify_watch *watch, struct notify_mailbox *mailbox)
{
	struct watch_slot *slot = &watch->slots[watch->slot_count++];

	slot->watcher.changed = mailbox_changed;
	slot->watcher.rights = rights_changed;
	slot->watcher.user = watch->lister.user.id;
	slot->mailbox = mailbox;
	slot->group = group_of(watch, mailbox->listed.group);
	slot->group->in_use = true;
	slot->group->stale |= mailbox->stale;
	server_loop_watch(watch->lister.loop, &slot->watcher,
			  mailbox->listed.id);
}

/* The old slots go last: a loop that watches nothing is told nothing. */
static void install(struct notify_watch *watch, struct notify_listing *listing)
{
	const struct imap_filter personal = { IMAP_FILTER_PERSONAL, NULL, 0 };
	struct watch_slot *old = watch->slots;
	size_t old_count = watch->slot_count;

	notify_install(&watch->tracker, listing);
	if (listing->count >= BASIS_NAMES_MIN)
		watch->handle.basis = &watch->basis;
	for (struct watch_group *group = watch->groups; group;
	     group = group->next) {
		group->in_use = false;
		group->stale = false;
		group->taken = 0;
	}
	watch->slots = mem_zalloc(listing->watched + 1, sizeof(*old));
	watch->slot_count = 0;
	watch->has_others = false;
	for (size_t i = 0; i < listing->count; i++) {
		struct notify_mailbox *mailbox = &listing->mailboxes[i];

		if (!notify_is_watched(mailbox))
			continue;
		add_slot(watch, mailbox);
		watch->has_others |=
			!imap_filter_matches(&personal, watch->tracker.config,
					     mailbox->listed.name, false);
	}
	free_slots(watch->lister.loop, old, old_count);
}

/* ---- the session's request ---- */

static struct imap_ask_notify *waiter_ask(const struct notify_watch *watch)
{
	const struct imap_op *op = watch->waiter->owner;

	return container_of(op->ask, struct imap_ask_notify, ask);
}

static void stop(struct notify_watch *watch)
{
	watch->stopped = true;
	notify_hub_leave(watch);
	free_slots(watch->lister.loop, watch->slots, watch->slot_count);
	watch->slots = NULL;
	watch->slot_count = 0;
	notify_watch_wake(watch);
}

/* The watch of a NOTIFY SET that succeeds takes the place of the link's. */
static void answer_waiter(struct notify_watch *watch, enum err err)
{
	struct imap_ask_notify *ask = waiter_ask(watch);
	struct imap_link *link = watch->owner;
	struct flow *flow = watch->waiter;

	watch->waiter = NULL;
	ask->ask.why = watch->tracker.overflow;
	if (ask->command && err) {
		stop(watch);
	} else if (ask->command) {
		if (link->notify) {
			notify_inherit(&watch->tracker, &link->notify->tracker);
			stop(link->notify);
		}
		link->notify = watch;
	}
	flow_resume(flow, err);
}

static bool awaits_names(const struct notify_watch *watch)
{
	return watch->waiter && !watch->awaits_counts;
}

static bool is_awaited(const struct watch_group *group)
{
	const struct notify_watch *watch = group->watch;

	return watch->waiter && watch->awaits_counts && group->in_use &&
	       group->ended < watch->awaited;
}

/* ---- names ---- */

static void ask_names(struct notify_watch *watch)
{
	arena_clear(&watch->ask_arena);
	watch->ask = (struct imap_ask_list){
		.ask = { .kind = IMAP_ASK_LIST, .arena = &watch->ask_arena },
		.after = buf_slice(&watch->after),
	};
	imap_op_start(&watch->handle, &watch->ask.ask);
}

static void start_listing(struct notify_watch *watch)
{
	watch->names_stale = false;
	watch->list_began = ++watch->clock;
	watch->basis.is_same = false;
	watch->listing = mem_zalloc(1, sizeof(*watch->listing));
	ask_names(watch);
}

static void end_listing(struct notify_watch *watch, enum err err)
{
	bool awaited =
		awaits_names(watch) && watch->list_began > watch->awaited;

	mail_handle_reset(&watch->handle);
	arena_fini(&watch->ask_arena);
	buf_fini(&watch->after);
	if (err || watch->tracker.overflow)
		read_set_fini(&watch->basis.set);
	watch->basis_bytes = read_set_bytes(&watch->basis.set);
	if (err || watch->stopped || watch->tracker.overflow ||
	    watch->basis.is_same)
		notify_listing_free(&watch->listing);
	else
		install(watch, watch->listing);
	watch->listing = NULL;
	watch->names_stale |= err != ERR_NONE;
	watch->list_not_before_ms =
		now_ms(watch) + (err ? RETRY_MS : LIST_GAP_MS);
	notify_watch_wake(watch);
	if (!awaited)
		return;
	if (err || waiter_ask(watch)->names_only) {
		answer_waiter(watch, err);
		return;
	}
	watch->awaits_counts = true;
	watch->awaited = ++watch->clock;
	for (size_t i = 0; i < watch->slot_count && !watch->tracker.overflow;
	     i++)
		mark_stale(&watch->slots[i]);
}

static void listed(struct mail_handle *handle, struct imap_ask *ask)
{
	struct notify_watch *watch =
		container_of(handle, struct notify_watch, handle);
	const struct imap_ask_list *answer = &watch->ask;

	for (size_t i = 0; !ask->err && i < answer->count; i++)
		notify_listing_add(&watch->tracker, watch->listing,
				   &answer->entries[i]);
	if (ask->err || !answer->more || watch->stopped ||
	    watch->tracker.overflow) {
		end_listing(watch, ask->err);
		return;
	}
	buf_set(&watch->after, answer->entries[answer->count - 1].name);
	ask_names(watch);
}

static const struct mail_hooks hooks = { .answered = listed };

/* ---- the timer: whatever is due ---- */

static void free_if_idle(struct notify_watch *watch)
{
	struct imap_link *link = watch->owner;
	struct watch_group *group = watch->groups;

	while (group && !group->querying)
		group = group->next;
	if (group || watch->listing)
		return;
	while ((group = watch->groups)) {
		watch->groups = group->next;
		mem_free(group);
	}
	notify_tracker_fini(&watch->tracker);
	read_set_fini(&watch->basis.set);
	mail_handle_close(&watch->handle);
	mail_access_logout(&watch->lister);
	mem_free(watch);
	link->watches--;
	imap_link_check_end(link);
}

/* Whether work that may start at `at_ms` is due; if not, sets the timer. */
static bool is_due(struct notify_watch *watch, uint64_t at_ms)
{
	uint64_t now = now_ms(watch);

	if (at_ms > now &&
	    (!timer_is_set(&watch->timer) || watch->timer.at_ms > at_ms))
		timer_set(timers_of(watch), &watch->timer, at_ms - now);
	return at_ms <= now;
}

/* Returns whether the session's request still has to wait. */
static bool start_requests(struct notify_watch *watch)
{
	bool waits = awaits_names(watch);

	if (!watch->listing &&
	    (waits ||
	     (watch->names_stale && is_due(watch, watch->list_not_before_ms))))
		start_listing(watch);
	for (struct watch_group *group = watch->groups; group;
	     group = group->next) {
		bool awaited = is_awaited(group);

		waits |= awaited;
		if (!group->querying &&
		    (awaited ||
		     (group->stale && is_due(watch, group->not_before_ms))))
			start_query(group);
	}
	return waits;
}

static void proceed(struct timer *timer)
{
	struct notify_watch *watch =
		container_of(timer, struct notify_watch, timer);

	if (watch->stopped) {
		free_if_idle(watch);
		return;
	}

	bool overflows = watch->tracker.overflow != NULL;
	bool waits = !overflows && start_requests(watch);

	if (watch->waiter && !waits)
		answer_waiter(watch, overflows ? ERR_LIMIT : ERR_NONE);
	else if (!watch->waiter && watch->tracker.has_news)
		dialog_settle(&watch->owner->dialog);
}

/* ---- the port ---- */

static struct notify_watch *watch_new(struct imap_link *link,
				      const struct imap_ask_notify *ask)
{
	struct notify_watch *watch = mem_zalloc(1, sizeof(*watch));
	const struct login_user user = { .name = buf_slice(
						 &link->access.user.name),
					 .id = link->access.user.id,
					 .group = link->access.user.group };

	watch->owner = link;
	link->watches++;
	timer_init(&watch->timer, proceed);
	notify_tracker_init(&watch->tracker, ask->command, ask->utf8,
			    link->loop->node->server->imap->config);
	watch->reaches_others = notify_reaches_others(watch->tracker.request);
	mail_access_init(&watch->lister, link->loop, &hooks);
	mail_handle_init(&watch->handle, &watch->lister);
	if (actor_is_administrator(&link->access.user.actor))
		mail_access_set_user(&watch->lister, &user);
	else
		mail_access_set_plain_user(&watch->lister, &user);
	notify_hub_enter(watch);
	return watch;
}

static struct flow_next await_watch(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	const struct imap_ask_notify *ask =
		container_of(op->ask, struct imap_ask_notify, ask);
	struct imap_link *link = imap_link_of(op->access);
	struct notify_watch *watch =
		ask->command ? watch_new(link, ask) : link->notify;

	watch->waiter = flow;
	watch->awaits_counts = false;
	watch->awaited = ++watch->clock;
	notify_watch_wake(watch);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "read the watched mailboxes", await_watch, THEN_END },
};

const struct imap_op_type op_notify =
	IMAP_OP("NOTIFY", steps, struct imap_op, NULL);

bool notify_port_take(struct imap_port *port,
		      const struct notify_reader *reader, struct buf *out)
{
	struct notify_watch *watch =
		container_of(port, struct imap_link, port)->notify;

	if (!watch->tracker.has_news && watch->selected == reader->selected)
		return true;
	watch->selected = reader->selected;
	return notify_report(&watch->tracker, reader, out);
}

void notify_port_stop(struct imap_port *port)
{
	struct imap_link *link = container_of(port, struct imap_link, port);

	if (link->notify)
		stop(link->notify);
	link->notify = NULL;
}

size_t notify_watch_memory(const struct imap_link *link)
{
	const struct notify_watch *watch = link->notify;

	if (!watch)
		return 0;
	return sizeof(*watch) + notify_tracker_memory(&watch->tracker) +
	       watch->basis_bytes +
	       watch->slot_count *
		       (sizeof(*watch->slots) + sizeof(struct watched_mailbox));
}

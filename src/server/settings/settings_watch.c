/*
 * Keeps node->settings up to date (settings_watch.h).
 *
 * Other threads may hold any earlier version, so none is freed before the node
 * ends. A version that comes again is used again.
 */
#include "server/settings/settings_watch.h"

#include <string.h>

#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/plan/memory_default.h"
#include "node/core/new_defaults.h"
#include "node/core/node_read.h"
#include "server/conn/server.h"
#include "server/settings/config_defaults.h"

#define TICK_MS 1000

struct version {
	struct version *older;
	struct settings settings; /* borrows from a file's */
};

struct settings_watch {
	struct node *node;
	const struct settings *file;
	struct version *versions;
	uint32_t created;

	bool running;
	struct timer timer;
	struct task wake;
	atomic_bool waking;
	bool awaits_wake; /* although it has stopped */
};

/* ---- the values in force ---- */

/* Both are copies of one struct, so their padding is the same too. */
static bool is_same(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct settings)) == 0;
}

/* Takes `version`. */
static const struct settings *keep(struct settings_watch *watch,
				   struct version *version)
{
	const struct settings *known = NULL;

	if (is_same(watch->file, &version->settings))
		known = watch->file;
	for (struct version *it = watch->versions; it && !known; it = it->older)
		if (is_same(&it->settings, &version->settings))
			known = &it->settings;
	if (known) {
		mem_free(version);
		return known;
	}
	version->older = watch->versions;
	watch->versions = version;
	return &version->settings;
}

/* A directory without this node's row has only begun to arrive. */
static void read_directory(struct settings_watch *watch)
{
	const struct node *node = watch->node;
	struct directory_member self;
	struct store_txn *txn;
	uint32_t created;
	bool is_member;

	if (!node->serving || !node_read_begin(node, 0, &txn))
		return;
	is_member = directory_member_find(txn, node->identity.node, &self);
	created = new_defaults_level(txn);
	if (node_read_end(&txn) && is_member)
		watch->created = created;
}

static void resolve(struct settings_watch *watch)
{
	struct version *version = mem_alloc(sizeof(*version));

	read_directory(watch);
	memcpy(&version->settings, watch->file, sizeof(version->settings));
	config_defaults_apply(&version->settings, watch->created);
	watch->node->settings = keep(watch, version);
}

void settings_watch_refresh(struct settings_watch *watch)
{
	const struct settings *before = watch->node->settings;

	resolve(watch);
	if (watch->node->settings != before)
		node_announce(&watch->node->events,
			      NODE_EVENT_SETTINGS_CHANGED);
}

const struct settings *settings_watch_file(const struct settings_watch *watch)
{
	return watch->file;
}

void settings_watch_set_file(struct settings_watch *watch,
			     const struct settings *file)
{
	watch->file = file;
	resolve(watch);
}

uint32_t settings_watch_created(const struct settings_watch *watch)
{
	return watch->created;
}

/* ---- when to look ---- */

static void tick(struct timer *timer)
{
	struct settings_watch *watch =
		container_of(timer, struct settings_watch, timer);

	timer_set(io_loop_timers(watch->node->main), timer, TICK_MS);
	settings_watch_refresh(watch);
}

static void woken(struct task *task)
{
	struct settings_watch *watch =
		container_of(task, struct settings_watch, wake);

	watch->awaits_wake = false;
	if (!watch->running)
		return;
	atomic_store(&watch->waking, false);
	settings_watch_refresh(watch);
}

static bool matters(const struct directory_event *event)
{
	if (event->kind != DIRECTORY_EVENT_SETTING)
		return event->kind == DIRECTORY_EVENT_MEMBER ||
		       event->kind == DIRECTORY_EVENT_MANY;
	return slice_eq(event->name, SLICE_LIT(NEW_DEFAULTS_SETTING)) ||
	       slice_eq(event->name, SLICE_LIT(MEMORY_DEFAULT_SETTING));
}

/* On the directory's applier. */
static void on_applied(void *arg, const struct node_event *event)
{
	struct settings_watch *watch = arg;

	for (size_t i = 0; i < event->directory.count; i++)
		if (matters(&event->directory.events[i]) &&
		    !atomic_exchange(&watch->waking, true))
			task_post(io_loop_executor(watch->node->main),
				  &watch->wake, woken);
}

/* ---- life ---- */

struct settings_watch *settings_watch_new(struct node *node)
{
	struct settings_watch *watch = mem_zalloc(1, sizeof(*watch));

	watch->node = node;
	watch->created = UINT32_MAX;
	timer_init(&watch->timer, tick);
	settings_watch_set_file(watch, node->settings);
	return watch;
}

struct settings_watch *settings_watch_start(struct node *node)
{
	struct settings_watch *watch = node->server->settings_watch;

	watch->running = true;
	node_subscribe(&node->events, NODE_EVENT_DIRECTORY_APPLIED, on_applied,
		       watch);
	tick(&watch->timer);
	return watch;
}

void settings_watch_stop(struct settings_watch *watch)
{
	if (watch->running)
		watch->awaits_wake = atomic_exchange(&watch->waking, true);
	watch->running = false;
	timer_stop(io_loop_timers(watch->node->main), &watch->timer);
}

bool settings_watch_is_busy(const struct settings_watch *watch)
{
	return watch->awaits_wake;
}

void settings_watch_free(struct settings_watch **watchp)
{
	struct settings_watch *watch = *watchp;

	*watchp = NULL;
	watch->node->settings = watch->file;
	while (watch->versions) {
		struct version *version = watch->versions;

		watch->versions = version->older;
		mem_free(version);
	}
	mem_free(watch);
}

/*
 * Runs `status` for waiting requests and on a timer (observer.h).
 */
#include "server/web/monitor/observer.h"

#include "base/mem.h"
#include "base/panic.h"
#include "base/timer_repeat.h"
#include "node/core/node.h"
#include "server/admin/admin.h"
#include "server/core/conn/server.h"

static struct clock *clock_of(const struct observer *observer)
{
	return io_loop_clock(observer->node->main);
}

static bool is_younger(const struct observer *observer, uint64_t ms)
{
	return observer->status &&
	       clock_mono_ms(clock_of(observer)) - observer->status_at_ms < ms;
}

static void stop_waiting(void *arg)
{
	struct monitor_link *link = arg;

	list_remove(&link->waiting);
}

static void answered(struct admin_sink *sink, struct admin_reply *reply)
{
	struct observer *observer = container_of(sink, struct observer, sink);
	json_t *status = json_incref(reply->result);

	if (status)
		recent_events_compare(&observer->events, observer->status,
				      status,
				      clock_wall_ms(clock_of(observer)));
	json_decref(observer->status);
	observer->status = status;
	observer->status_at_ms = clock_mono_ms(clock_of(observer));
	LIST_FOREACH_SAFE (&observer->waiting, it) {
		struct monitor_link *link =
			LIST_ENTRY(it, struct monitor_link, waiting);

		stop_waiting(link);
		if (status)
			link->observed(link);
		else
			monitor_link_respond_text(link, 503,
						  "The node is stopping.\n");
	}
}

static void ask(struct observer *observer)
{
	const struct admin_caller caller =
		admin_operator(observer->node, "monitor", NULL);

	observer->sink.end = answered;
	if (!observer->sink.call)
		admin_run(&caller, "status", NULL, &observer->sink);
}

void observer_await(struct observer *observer, struct monitor_link *link,
		    monitor_link_step *next)
{
	if (is_younger(observer, OBSERVER_FRESH_MS)) {
		next(link);
		return;
	}
	link->observed = next;
	link->abandon = stop_waiting;
	link->abandon_arg = link;
	list_append(&observer->waiting, &link->waiting);
	ask(observer);
}

static void on_timer(struct timer *timer)
{
	struct observer *observer = container_of(timer, struct observer, timer);

	timer_repeat(io_loop_timers(observer->node->main), timer,
		     HISTORY_STEP_MS);
	history_sample(&observer->history, observer->node->server,
		       clock_mono_ms(clock_of(observer)));
	if (!is_younger(observer, OBSERVER_IDLE_MS))
		ask(observer);
}

struct observer *observer_new(struct node *node)
{
	struct observer *observer = mem_zalloc(1, sizeof(*observer));

	observer->node = node;
	observer->started_ms = clock_wall_ms(clock_of(observer));
	observer->history.last.at_ms = clock_mono_ms(clock_of(observer));
	recent_events_add(&observer->events, observer->started_ms, EVENT_INFO,
			  "murderd %s started on this node", PACKAGE_VERSION);
	list_init(&observer->waiting);
	timer_init(&observer->timer, on_timer);
	timer_set(io_loop_timers(node->main), &observer->timer,
		  HISTORY_STEP_MS);
	return observer;
}

void observer_stop(struct observer *observer)
{
	timer_stop(io_loop_timers(observer->node->main), &observer->timer);
}

void observer_free(struct observer **observerp)
{
	struct observer *observer = *observerp;

	*observerp = NULL;
	MUST(!observer->sink.call && list_empty(&observer->waiting));
	json_decref(observer->status);
	recent_events_fini(&observer->events);
	mem_free(observer);
}

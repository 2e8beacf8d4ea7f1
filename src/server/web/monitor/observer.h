/*
 * Keeps what the status page and /metrics show: the latest result of `status`,
 * the recent events and the history of the meters. On the main loop.
 *
 * However many clients ask, one `status` runs at a time.
 */
#ifndef SERVER_MONITOR_OBSERVER_H
#define SERVER_MONITOR_OBSERVER_H

#include <jansson.h>

#include "server/admin/admin.h"
#include "server/web/monitor/history.h"
#include "server/web/monitor/monitor_link.h"
#include "server/web/monitor/recent_events.h"

#define OBSERVER_FRESH_MS 250 /* a younger result is used again */
#define OBSERVER_IDLE_MS 4000 /* between results if no client asks */

struct observer {
	struct node *node;
	uint64_t started_ms; /* since 1970 */
	json_t *status;      /* NULL: there is none yet, or `status` failed */
	struct history history;
	struct recent_events events;

	/* observer.c */
	struct timer timer;
	uint64_t status_at_ms;  /* monotonic */
	struct admin_sink sink; /* of `status` */
	struct list waiting;    /* struct monitor_link */
};

/* Starts its timer. */
struct observer *observer_new(struct node *node);

/* Stops the timer. */
void observer_stop(struct observer *observer);

/* After admin_drain has succeeded. *observerp becomes NULL. */
void observer_free(struct observer **observerp);

/*
 * Calls `next`, now or later, when observer->status is fresh. If there is none,
 * it responds with 503 instead.
 */
void observer_await(struct observer *observer, struct monitor_link *link,
		    monitor_link_step *next);

#endif

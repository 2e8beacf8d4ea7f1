/*
 * The recent events of the status page. They are the differences between two
 * results of `status`, so they cover the whole cluster as this node sees it,
 * and they miss what begins and ends between the two.
 */
#ifndef SERVER_MONITOR_RECENT_EVENTS_H
#define SERVER_MONITOR_RECENT_EVENTS_H

#include <jansson.h>
#include <stdint.h>

#include "base/attr.h"

#define RECENT_EVENTS_MAX 50

enum event_level {
	EVENT_INFO,
	EVENT_GOOD,
	EVENT_WARNING,
	EVENT_CRITICAL,
};

/* Zeroed: empty. */
struct recent_events {
	json_t *list; /* of {at_ms, level, text}, newest first; or NULL */
};

/* Adds an event, and forgets the oldest one if the list is full. */
void recent_events_add(struct recent_events *events, uint64_t wall_ms,
		       enum event_level level, const char *fmt, ...)
	printf_like(4, 5);

/* Adds what has changed. `before` may be NULL. */
void recent_events_compare(struct recent_events *events, const json_t *before,
			   const json_t *after, uint64_t wall_ms);

/* Leaves it empty. */
void recent_events_fini(struct recent_events *events);

#endif

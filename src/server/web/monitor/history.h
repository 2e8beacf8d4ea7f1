/*
 * The load of this node during the last ten minutes, for the graphs of the
 * status page.
 */
#ifndef SERVER_MONITOR_HISTORY_H
#define SERVER_MONITOR_HISTORY_H

#include <jansson.h>
#include <stdint.h>

#include "base/histogram.h"

#define HISTORY_STEP_MS 2000
#define HISTORY_POINTS 300

struct server;

/* What happened since the previous point. */
struct history_point {
	uint64_t at_ms; /* monotonic */
	uint64_t span_ms;
	uint64_t commands;
	uint64_t deliveries;
	uint64_t connections; /* open at that moment */
	uint64_t median_us;   /* of IMAP commands; 0: none was timed */
	uint64_t p99_us;
};

/* Zeroed: empty. */
struct history {
	struct history_point points[HISTORY_POINTS]; /* a ring */
	uint64_t count;                              /* ever taken */
	struct history_totals {
		uint64_t at_ms;
		uint64_t commands;
		uint64_t deliveries;
		struct histogram command_time;
	} last;
};

/* Adds a point from the meters of the server's loops. */
void history_sample(struct history *history, const struct server *server,
		    uint64_t now_ms);

/* A new array of the points, oldest first; they have `age_ms`, not a time. */
json_t *history_json(const struct history *history, uint64_t now_ms);

#endif

/*
 * Derives the cluster's time from the clocks of its members
 * (docs/design/time.md). Pure. Times are milliseconds since 1970.
 */
#ifndef PLAN_CLUSTER_TIME_H
#define PLAN_CLUSTER_TIME_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

/* Clocks that differ by no more than this agree. */
#define TIME_TOLERANCE_MS 10000

/* A restart may take this long before it counts as a jump. */
#define TIME_RESTART_MS (15ULL * 60 * 1000)

/* A jump at a start is reported only above this; less is usually downtime. */
#define TIME_DOWNTIME_MS (24ULL * 3600 * 1000)

/* How long a starting node waits for a majority of the clocks. */
#define TIME_GRACE_MS 5000

/* A longer step of the monotonic clock between two updates is a jump too. */
#define TIME_STEP_MAX_MS (3600ULL * 1000)

/* What a node knows. Zeroed, or with the first two fields of its last run. */
struct cluster_time {
	uint64_t steady_ms; /* last accepted time + time elapsed; 0: none */
	uint64_t held_ms;   /* how long the jump has lasted */
	uint64_t uptime_ms;
	bool confirmed; /* steady_ms is the present time, not just a bound */
	bool was_confirmed; /* at some point since the start */

	/* results of the last update */
	uint64_t now_ms;    /* for stamps: if in doubt, late */
	uint64_t expiry_ms; /* for expiry: if in doubt, early; 0: unknown */
	uint64_t median_ms; /* of the clocks that agree, or else now_ms */
	int64_t jump_ms;    /* agreed time - steady_ms, until it is accepted */
	bool agreed;        /* enough clocks agree */
};

struct time_readings {
	uint64_t elapsed_ms; /* monotonic, since the last update */
	uint64_t *clocks_ms; /* this node's first; the update sorts them */
	unsigned count;
	unsigned members;        /* 0: not known yet */
	uint64_t peer_steady_ms; /* a peer's confirmed time; 0: none */
	uint64_t hold_max_ms;    /* after this long, any jump is accepted */
	bool needs_accept;       /* but not one that is reported */
	bool accept;             /* an administrator accepts the jump */
};

void cluster_time_update(struct cluster_time *time,
			 const struct time_readings *readings);

/* Whether there is a jump that an administrator should look at. */
bool cluster_time_has_jumped(const struct cluster_time *time);

/* A request for a node's clock, or the reply. */
struct time_message {
	bool is_reply;
	uint64_t asked_ms;  /* the requester's monotonic clock */
	uint64_t clock_ms;  /* reply: the system clock */
	uint64_t steady_ms; /* reply: the confirmed time; 0: none */
};

void time_message_encode(const struct time_message *message, struct buf *out);
must_use enum err time_message_decode(struct slice in,
				      struct time_message *message_r);

/* The file "clock": steady_ms and held_ms, as a line of text. */
void cluster_time_encode(const struct cluster_time *time, struct buf *out);
must_use enum err cluster_time_decode(struct slice in,
				      struct cluster_time *time_r);

#endif

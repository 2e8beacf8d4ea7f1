/*
 * The cluster's time at this node (docs/design/time.md). The node asks the
 * other members for their clocks once a second, and keeps the last accepted
 * time in the file <data>/clock.
 */
#ifndef NODE_CLUSTER_CLOCK_H
#define NODE_CLUSTER_CLOCK_H

#include "base/clock.h"
#include "cluster/plan/cluster_time.h"

struct cluster_clock;
struct node;

/* The time for stamps and dates, in milliseconds since 1970. Any thread. */
uint64_t node_time_ms(const struct node *node);

/*
 * A time that has certainly been reached, for all that destroys by time. It is
 * 0 while nothing is known. Any thread.
 */
uint64_t node_expiry_time_ms(const struct node *node);

/* Whether node_time_ms follows a jump that may be wrong. Any thread. */
bool node_time_has_jumped(const struct node *node);

/*
 * The time without such a jump, and otherwise node_time_ms. Unlike the expiry
 * time it does not lag after an ordinary stop. Any thread.
 */
uint64_t node_guarded_time_ms(const struct node *node);

/* When the loops exist and before they run. Reads the file, so it blocks. */
struct cluster_clock *cluster_clock_new(struct node *node);

/* When no thread runs any more. */
void cluster_clock_free(struct cluster_clock **clockp);

/* On the main loop, once the groups are open. */
void cluster_clock_start(struct cluster_clock *clock);
void cluster_clock_stop(struct cluster_clock *clock);
bool cluster_clock_is_busy(const struct cluster_clock *clock);

/* The log loop's clock with node_time_ms as its wall time, for proposers. */
struct clock *cluster_clock_for_log(struct cluster_clock *clock);

/* On the main loop: the number of members, with this node. */
void cluster_clock_set_members(struct cluster_clock *clock, unsigned count);

/* Asks `peer` for its clock, or all members (0). Any thread. */
void cluster_clock_ask(struct cluster_clock *clock, uint32_t peer);

/* A TOLD_CLOCK message has arrived. Any thread. */
void cluster_clock_take(struct cluster_clock *clock, uint32_t from,
			struct slice payload);

/*
 * The state as of now. Returns how far the system clock is ahead of
 * time_r->now_ms. Any thread.
 */
int64_t cluster_clock_get(struct cluster_clock *clock,
			  struct cluster_time *time_r);

/* On the main loop: accepts a jump. False: the clocks do not agree. */
bool cluster_clock_accept(struct cluster_clock *clock);

#endif

/*
 * Runs a node's jobs for objects, one at a time: regularly, and when an admin
 * command on any node orders one (orders.h). On the main loop.
 */
#ifndef SERVER_OBJECTS_MOVER_H
#define SERVER_OBJECTS_MOVER_H

#include "server/objects/job.h"

/* Rounds are a quarter of objects.after apart, within these bounds. */
#define MOVER_PERIOD_MIN_MS 60000
#define MOVER_PERIOD_MAX_MS (24ull * 3600 * 1000)

#define MOVER_RETRY_MS 600000 /* also the longest wait after a start */
#define MOVER_ORDERS_MAX 16   /* further ones wait at their senders */

/* On the wire. */
enum order_kind {
	ORDER_UPLOAD = 1, /* with "groups", and perhaps "empty" */
	ORDER_COLLECT = 2,
	ORDER_SWEEP = 3,
	ORDER_PAUSE = 4, /* before a recall: waits for the running job */
	ORDER_COMPARE = 5,
};

/* It runs on every node: one without the setting still has to sweep. */
extern const struct job_type mover_job;

/*
 * TOLD_OBJECTS_ORDER: {"id", "kind", ...}. The first one with an id queues the
 * job. Appends the answer: its bucket_report_json, "id" and "done". There is
 * none if the job is absent or stopped, or the order is malformed.
 */
void mover_take_order(const struct node *node, struct slice payload,
		      struct buf *out);

/* The admin calls of this node that wait for answers; NULL before the start. */
struct list *mover_senders(const struct node *node);

/* The counts of all jobs since the start. */
struct bucket_report mover_totals(const struct node *node);

/* The first problem of the last uploads, or of the last collection. */
struct slice mover_problem(const struct node *node);

/* The node that runs the collector; 0: none can be reached. */
uint32_t mover_collecting_node(const struct node *node,
			       struct store_txn *directory);

#endif

/*
 * The job that removes whatever no row refers to from all files of this node
 * (docs/design/sweep.md). It works only while the node is due (wipe_state.h):
 * soon after the start, daily, and when it is asked to. On the main loop.
 */
#ifndef SERVER_WIPE_WIPE_H
#define SERVER_WIPE_WIPE_H

#include "node/flow/flow.h"

/* After so long, `status` reports the nodes that have not served a request. */
#define WIPE_OVERDUE_MS (2ull * 24 * 3600 * 1000)

/* What all wipes since the start have freed. */
struct wipe_totals {
	uint64_t bodies;
	uint64_t holds;
	uint64_t body_bytes;
	uint64_t files; /* of tables */
	uint64_t file_bytes;
};

/* Wipes now if the node is due. Returns a ticket for wipe_has_run. */
uint64_t wipe_soon(struct node *node);

/* The run has ended, with any result: the directory has the node's report. */
bool wipe_has_run(const struct node *node, uint64_t ticket);

/* What the wipe is doing; NULL: none is under way. */
const char *wipe_activity(const struct node *node);

struct wipe_totals wipe_get_totals(const struct node *node);

/*
 * Each wipe runs `forget` as one of its steps, to erase what is kept about
 * users outside the tables. It must not use `flow->owner`. Call this from the
 * `init` of a job below `wipe` in services.def.
 */
typedef struct flow_next wipe_forget(struct flow *flow, unsigned next);
void wipe_set_forget(struct node *node, wipe_forget *forget);

/* Appends the names of the other members that are due, separated by ", ". */
void wipe_list_due(struct store_txn *directory, uint32_t except,
		   struct buf *out);

/* The finder of the trouble wipe_overdue. */
void wipe_describe_overdue(const struct node *node, struct buf *out);

#endif

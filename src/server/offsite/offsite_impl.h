/*
 * What the files of the continuous backup share.
 */
#ifndef SERVER_OFFSITE_OFFSITE_IMPL_H
#define SERVER_OFFSITE_OFFSITE_IMPL_H

#include "cluster/directory/directory.h"
#include "node/flow/job.h"
#include "server/offsite/child.h"
#include "server/offsite/offsite.h"

#define OFFSITE_TICK_MS 500
#define OFFSITE_BELIEVED_MS 4000 /* age at which a report no longer counts */

/* Reports have these numbers. A higher one has the better claim to run. */
enum offsite_state {
	OFFSITE_COPY,     /* the cluster is a test copy */
	OFFSITE_BLOCKED,  /* it may not run */
	OFFSITE_FAILING,  /* its child fails or hangs, or has just ended */
	OFFSITE_STANDBY,  /* it has no child, and could start one */
	OFFSITE_STARTING, /* its child has yet to show that it works */
	OFFSITE_RUNNING,
};

enum offsite_pruning {
	OFFSITE_PRUNING_UNTRIED,
	OFFSITE_PRUNING_WORKS,
	OFFSITE_PRUNING_DENIED,
	OFFSITE_PRUNING_FAILS,
};

/* What each backend with the setting sends to all nodes at each tick. */
struct offsite_report {
	uint32_t node; /* 0: there is no report */
	uint64_t received_ms;

	enum offsite_state state;
	enum offsite_pruning pruning;
	uint32_t failures; /* since its last snapshot */
	uint64_t every_ms;
	uint64_t last_ms; /* when the last complete snapshot began; 0: none */
	char name[DIRECTORY_NODE_NAME_MAX + 1];
	char problem[OFFSITE_PROBLEM_MAX + 1];
};

/* Times are monotonic, except those of snapshots. */
struct offsite {
	struct job job;
	struct offsite_report own;
	struct offsite_report *others; /* PEERS_MAX; NULL before the first */

	const struct settings_backup *settings; /* in force; NULL: off */
	uint64_t enabled_ms;

	struct offsite_child backup;
	uint64_t started_ms;
	bool has_reported;  /* this child has */
	bool has_failed;    /* its last round has */
	uint64_t due_ms;    /* from then on, it owes a line */
	uint64_t resume_ms; /* no child starts before */
	struct buf problem; /* why the last attempt gave no complete snapshot */
	struct buf damage;  /* in the bucket, as its child has last reported */

	struct offsite_child prune;
	uint64_t prune_began_ms;
	uint64_t prune_due_ms;

	/* The `deleted_ms` of erasures, up to which */
	uint64_t erased_ms;     /* a prune would drop all their snapshots */
	uint64_t compacting_ms; /* the last prune compacts; 0: it does not */
	uint64_t compacted_ms;  /* that is done */
	uint64_t erasure_at;    /* the id of the last one that was read */
	struct flow compaction; /* stores compacting_ms */

	struct offsite_child probe; /* of the bucket, by a standby node */
	uint64_t probe_began_ms;
	uint64_t probe_due_ms;
	struct buf unfit;  /* why the last probe has failed */
	bool is_elsewhere; /* other nodes have snapshots at another address */
	bool has_found;    /* a probe has found a backup at this one */

	/* When the last complete snapshot began, until the directory has that.
	 */
	uint64_t taken_ms;
	bool is_lowered;     /* after a loss: it overrides a later time there */
	uint64_t claimed_ms; /* what was known when the child's round began */
	struct flow flow;    /* stores taken_ms */
};

/* ---- reports.c ---- */

/* Both are pure, and leave out `node` and `received_ms`. */
void offsite_report_encode(const struct offsite_report *report,
			   struct buf *out);
must_use bool offsite_report_decode(struct slice payload,
				    struct offsite_report *report_r);

void offsite_send_report(const struct offsite *offsite);

bool offsite_is_backend(struct store_txn *directory, uint32_t node);

/* Does another node report a complete snapshot at its address? */
bool offsite_others_have_snapshot(const struct offsite *offsite);

/* The report with the best claim to run, perhaps its own; NULL: none. */
const struct offsite_report *offsite_best(const struct offsite *offsite);

#endif

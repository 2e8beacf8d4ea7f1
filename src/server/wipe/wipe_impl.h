/*
 * What the files of the wipe share. Each stage is a table of steps whose
 * `flow->owner` is the struct wipe, and fails if it has left something behind.
 */
#ifndef SERVER_WIPE_WIPE_IMPL_H
#define SERVER_WIPE_WIPE_IMPL_H

#include "node/flow/job.h"
#include "node/jobs/upkeep/wipe_state.h"
#include "raft/replica/replica_cut.h"
#include "server/wipe/wipe.h"
#include "store/bodies/body_wipe.h"

struct wipe {
	struct job job;
	wipe_forget *forget; /* may be NULL */
	struct wipe_totals totals;

	/* The request. A later run for it repeats only what has failed. */
	struct buf token;
	unsigned group_changes;
	uint32_t stages_done; /* bits */
	bool had_quarantine;

	/* This run */
	uint64_t index;  /* of the directory */
	struct buf owed; /* see wipe_owed */
	bool is_due;
	unsigned attempts;
	enum wipe_reason reason; /* the first one */
	const struct wipe_stage *stage;
	unsigned next_stage;

	/* This stage; the first three begin at 0 or empty */
	unsigned place; /* in node->groups */
	unsigned sweeps;
	struct buf list;
	uint64_t waits_since_ms;
	struct replica *replica;
	struct replica_cut cut;
	struct body_wipe segments;
	uint64_t position; /* in the WAL, or the ticket of the search index */
};

/* Begins a wait for which wipe_wait counts the time. Each stage begins one. */
void wipe_begin_wait(struct wipe *wipe);

bool wipe_has_waited(const struct wipe *wipe, uint64_t ms);

/* Pauses briefly. Once the wait has taken too long, it fails with ERR_BUSY. */
must_use struct flow_next wipe_wait(struct flow *flow, unsigned next);

/* Sets `replica` to the one at `place`. ERR_END; ERR_UNAVAILABLE. */
must_use enum err wipe_find_replica(struct wipe *wipe);

/* wipe_log.c */
extern const struct flow_table wipe_catch_up_table;
extern const struct flow_table wipe_cut_table;
extern const struct flow_table wipe_wal_table;

/* wipe_bodies.c */
extern const struct flow_table wipe_bodies_table;

/* wipe_files.c */
extern const struct flow_table wipe_tables_table;
extern const struct flow_table wipe_index_table;
extern const struct flow_table wipe_sort_table;

#endif

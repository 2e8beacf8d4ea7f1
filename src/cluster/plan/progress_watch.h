/*
 * Tells from round to round which unfinished changes stand still. Pure.
 */
#ifndef PLAN_PROGRESS_WATCH_H
#define PLAN_PROGRESS_WATCH_H

#include "base/buf.h"
#include "cluster/plan/plan.h"

#define PROGRESS_ROUNDS 30 /* without progress, until a change has stalled */
#define PROGRESS_NAMED_MAX                                \
	3 /* stalled changes of a kind that are described \
	   */

enum progress_kind {
	PROGRESS_MEMBERSHIP,
	PROGRESS_CATCH_UP,
	PROGRESS_USER_MOVE,
	PROGRESS_MIGRATION,
	PROGRESS_CLEANUP,
	PROGRESS_KINDS
};

struct progress_change {
	/* These three identify it. */
	enum progress_kind kind;
	uint32_t group;
	uint64_t id;

	uint64_t mark; /* any other value is progress */
	uint64_t left; /* a lower value is progress */
	unsigned extra_rounds;
};

/* Zeroed: it has seen nothing. */
struct progress_watch {
	struct buf before; /* the changes of the last round, sorted */
	struct buf now;
	struct buf texts[PROGRESS_KINDS];
	unsigned stalled[PROGRESS_KINDS];
};

void progress_watch_fini(struct progress_watch *watch);

/* Combines two values into a mark. */
uint64_t progress_mix(uint64_t mark, uint64_t value);

/* The change is unfinished in this round. The text describes it. */
void progress_watch_note(struct progress_watch *watch,
			 const struct progress_change *change, const char *fmt,
			 ...) printf_like(3, 4);

/* Notes changes of members and replicas, and replicas that are behind. */
void progress_watch_plan(struct progress_watch *watch,
			 const struct plan_cluster *cluster,
			 const struct plan *plan);

/* Replaces each of `texts` by the stalled changes of that kind, or by nothing.
 */
void progress_watch_end_round(struct progress_watch *watch,
			      struct buf texts[PROGRESS_KINDS]);

#endif

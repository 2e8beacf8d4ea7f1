/*
 * Once a day all is listed again, in case the feed has missed a change. That is
 * spread over many snapshots, so that none of them is late.
 */
#ifndef CMD_BACKUP_TAKE_RECHECK_H
#define CMD_BACKUP_TAKE_RECHECK_H

#include "cmd/backup/take/take_feed.h"

struct recheck {
	uint64_t period_ms; /* of the snapshots */

	/* private */
	uint64_t due_ms; /* by the monotonic clock */
	json_t *next;    /* the arguments for a page; NULL: none is running */
};

/* All is being listed, so the next one is due in a day. Frees it, too. */
void recheck_reset(struct recheck *recheck);

/* Before a snapshot: gives its share to a feed that has begun. */
must_use enum err recheck_step(struct recheck *recheck, struct ctl *ctl,
			       struct tree_list *trees, struct feed *feed);

#endif

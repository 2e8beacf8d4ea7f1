/*
 * The last check of a pass: has mail gone to another tree from a mailbox in
 * which the pass did not see it? See "Consistency" in docs/design/backup.md.
 */
#ifndef CMD_BACKUP_TAKE_DEPARTURES_H
#define CMD_BACKUP_TAKE_DEPARTURES_H

#include "cmd/backup/take.h"

/* The mailboxes of a pass. It starts as zeros. */
struct coverage {
	struct buf mailboxes;
};

void coverage_fini(struct coverage *coverage);

/* `has_gaps`: messages came and went in it, which only a cut has excused. */
void coverage_add(struct coverage *coverage, uint64_t mailbox, bool has_gaps);

/* `departures` has each group's count at the start of the pass. */
must_use enum err coverage_check(struct coverage *coverage, struct ctl *ctl,
				 json_t *departures, bool *missed_r);

#endif

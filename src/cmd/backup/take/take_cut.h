/*
 * Cuts: the arrivals in all mailboxes of a tree, read in one transaction. No
 * MOVE or DELETE within the tree can hide a message from a cut. See
 * "Consistency" in docs/design/backup.md.
 */
#ifndef CMD_BACKUP_TAKE_CUT_H
#define CMD_BACKUP_TAKE_CUT_H

#include "cmd/backup/take/take.h"

/* The most trees that are cut at the start of a pass. */
#define CUT_BUSY_MAX 64

/* Sets the values of an object whose keys are groups. */
must_use enum err cut_read_departures(struct ctl *ctl, json_t *groups);

/*
 * Starts a pass: sets the values of `departures`, whose keys are groups. Then
 * cuts the trees in the array `busy` before mail can leave them, and adds those
 * for which that succeeds to `whole`, by name.
 */
must_use enum err cut_begin_pass(struct taker *taker, json_t *departures,
				 const json_t *busy, json_t *whole);

/*
 * Returns a new version of `tree` that has all the mail which was in it at the
 * start of the pass and still exists, or NULL if that cannot be shown. The
 * mailboxes of all cuts have a key "moved_below", which is not for storing.
 */
must_use enum err cut_tree(struct taker *taker, const json_t *departures,
			   const json_t *tree, json_t **whole_r);

#endif

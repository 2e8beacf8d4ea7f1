/*
 * The last check of a pass: has mail gone to another tree from a mailbox in
 * which the pass did not see it? See "Consistency" in docs/design/backup.md.
 */
#ifndef CMD_BACKUP_TAKE_DEPARTURES_H
#define CMD_BACKUP_TAKE_DEPARTURES_H

#include "cmd/backup/take/take.h"
#include "backup/tree_list.h"

/* What one pass has read. It starts as zeros. */
struct coverage {
	struct buf mailboxes; /* uint64_t */
	json_t *gaps;         /* the names of their trees, by mailbox id */
	uint64_t renames;     /* between trees, at the start */
	json_t *after_cuts;   /* the groups' departures after the early cuts */
	const json_t *early;  /* borrowed: those cuts, by the tree's name */

	/* Borrowed, or NULL: the trees that the feed has shown to be unchanged.
	 */
	const struct tree_list *unchanged;
};

void coverage_fini(struct coverage *coverage);

/* Before the pass reads anything. */
must_use enum err coverage_begin(struct coverage *coverage, struct ctl *ctl);

/* After cut_begin_pass, with its results. */
must_use enum err coverage_note_cuts(struct coverage *coverage, struct ctl *ctl,
				     json_t *departures, const json_t *whole);

void coverage_add(struct coverage *coverage, uint64_t mailbox);

/* Old mail came and went in the mailbox, which only the tree's cut excuses. */
void coverage_add_gap(struct coverage *coverage, uint64_t mailbox,
		      const char *tree);

/*
 * `departures` has each group's count at the start of the pass. The array
 * `busy` gets the names of trees that the next pass should cut early.
 */
must_use enum err coverage_check(struct coverage *coverage, struct ctl *ctl,
				 json_t *departures, json_t *busy,
				 bool *missed_r);

#endif

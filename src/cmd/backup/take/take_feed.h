/*
 * Asks the cluster what has changed since the last pass, and finds the trees
 * that this concerns (docs/design/buckets/changes.md).
 *
 * A tree's **watch** has what it depends on: its group, its mailboxes, and the
 * tokens of what was read of the directory for it.
 */
#ifndef CMD_BACKUP_TAKE_FEED_H
#define CMD_BACKUP_TAKE_FEED_H

#include "cmd/backup/take/take_listing.h"

struct number_set {
	struct buf sorted; /* uint64_t */
	uint8_t *filter;   /* a bit for each hash; NULL: the set is empty */
};

/* It starts as zeros. */
struct feed {
	/*
	 * What feed_read has found. The others count only if `is_known`, and
	 * gather until they have been listed.
	 */
	bool is_known;
	bool foreign_changed;
	json_t *trees; /* to list: {name: user or ""} */

	/* The tokens of all foreign mailboxes: uint32_t. The caller adds them.
	 */
	struct buf foreign_reads;

	/* private */
	json_t *positions;        /* by group */
	struct number_set groups; /* whose changes are known */
	struct number_set mailboxes;
	struct number_set reads;
};

/* Leaves it as at the start, so that nothing is known. */
void feed_fini(struct feed *feed);

/*
 * Before a pass lists anything. `groups` has the mail groups as keys. One that
 * does not answer counts as changed throughout. A failure changes nothing.
 */
must_use enum err feed_read(struct feed *feed, struct taker *taker,
			    json_t *groups);

/* True: the next feed_read may know what has changed. */
bool feed_has_begun(const struct feed *feed);

/* After a pass that has listed all that was due: for feed_resume. */
json_t *feed_positions(const struct feed *feed);

/* Begins where another feed was when the trees had these watches. */
void feed_resume(struct feed *feed, json_t *positions);

/* After a pass has listed the trees, or has failed to. */
void feed_end_listing(struct feed *feed, bool is_complete);

/* True, and it is added to feed->trees: the tree may have changed. */
bool feed_selects(struct feed *feed, const struct tree_entry *entry);

/* Appends the watch of a tree, or nothing if it cannot have one. */
void feed_add_watch(const struct listing *listing,
		    const struct listed_tree *tree, struct buf *out);

/* Its watch has a length that fits its mailboxes. */
bool feed_is_watch(const struct tree_entry *entry);

/* The ids of the mailboxes of a tree that has a watch: uint64_t. */
struct slice feed_mailboxes_of(const struct tree_entry *entry);

/* Appends the tokens in the text of an array, as uint32_t. */
void feed_add_tokens(struct slice array, struct buf *out);

#endif

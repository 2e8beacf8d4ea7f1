/*
 * A page of the directory with the status of its mailboxes, which is read from
 * all groups in parallel. Both stay text, so that an unchanged tree is never
 * parsed: its stamp is enough.
 */
#ifndef CMD_BACKUP_TAKE_LISTING_H
#define CMD_BACKUP_TAKE_LISTING_H

#include "cmd/backup/take/take.h"
#include "backup/tree_list.h"

struct listed_mailbox {
	uint64_t id;
	uint64_t group;
	/* "null" if it is deleted or has moved; it may only say "halted" */
	struct slice status;
};

struct listed_tree {
	struct slice text;
	const char *name;
	uint64_t id;  /* of the user, or 0 */
	size_t first; /* of its mailboxes, in the listing's */
	size_t count;
	struct tree_stamp stamp;
	struct slice reads; /* the text of its tokens; empty: not traced */
};

struct listing {
	json_t *records; /* that belong to no tree */
	json_t *next;    /* the arguments for the next page; NULL: none */
	json_t *kinds;   /* of the records in the trees, as keys */
	json_t *groups;  /* of the mailboxes, as keys with the value 0 */
	struct slice foreign_reads; /* as those of a tree */
	struct listed_tree *trees;
	size_t tree_count;
	struct listed_mailbox *mailboxes;
	size_t mailbox_count;

	/* private */
	struct buf text;
	struct buf scratch;
	struct arena arena;
};

bool take_is_halted(const struct taker *taker, uint64_t group);

/* Takes over `args`. Call listing_fini after a failure too. */
must_use enum err listing_read(struct listing *listing, struct taker *taker,
			       json_t *args);
void listing_fini(struct listing *listing);

#endif

/*
 * Finds how an email index differs from its mailboxes, as the notes of one
 * INDEX_EMAILS. The cost follows the folders and the differences.
 */
#ifndef CLUSTER_EMAILS_PLAN_H
#define CLUSTER_EMAILS_PLAN_H

#include "cluster/mailgroup/emails/emails_command.h"

#define EMAILS_NEWEST_MAX 200 /* messages that are indexed ahead of a build */

struct emails_plan {
	struct store_txn *txn;
	struct emails_key key;
	/* Appends the links of a message whose email is new. */
	void (*add_links)(struct emails_plan *plan,
			  const struct mailgroup_row *row, struct buf *out);
	void *owner;
	uint64_t mailbox; /* of that message */
	/* Not 0: only this mailbox's newest messages; see emails_may_go_ahead.
	 */
	uint64_t newest_of;
	bool mends;        /* if nothing else differs, it notes new links */
	bool is_cut_short; /* add_links may make it the last of this plan */
	/* the result */
	struct buf notes; /* the caller's to free; empty: there is nothing */
	bool complete;    /* they cover all differences */
	uint64_t anchor;  /* 0: the index lists no folder */
	struct buf
		newest; /* the ids of those, newest first; the caller's too */
	struct buf chosen; /* private; the caller frees it */
};

/*
 * Whether the newest messages of a mailbox may be shown from an index that is
 * not complete. It must have no copy that its reader may not see.
 */
bool emails_may_go_ahead(struct store_txn *txn, struct emails_key key,
			 uint64_t mailbox);

/* ERR_MOVED: the mailboxes have left this group. */
must_use enum err emails_plan_make(struct emails_plan *plan);

/* Whether the index has all changes of a readable folder. */
bool emails_is_settled(struct store_txn *txn,
		       const struct emails_folder *folder);

/* The `progress` of an index that has them. */
struct emails_progress emails_settled_at(struct store_txn *txn,
					 uint64_t mailbox);

#endif

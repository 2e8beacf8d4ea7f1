/*
 * A view: the picture of a mailbox by which a session counts its messages.
 *
 * Sequence number n is the n-th UID of the view. Views are immutable, shared
 * between the sessions of one loop that stand at the same point, and counted;
 * an idle session costs a pointer. Not for use from several threads.
 */
#ifndef IMAP_VIEW_H
#define IMAP_VIEW_H

#include <stdint.h>

#include "base/arena.h"
#include "base/uidset.h"

struct imap_view {
	unsigned refs;
	uint64_t mailbox_id;
	uint64_t modseq; /* HIGHESTMODSEQ at this point */
	uint32_t uidnext;
	struct uidset uids;
	uint32_t *ranks;         /* for each range, the messages before it */
	uint32_t count;          /* messages */
	struct imap_view *owner; /* of `uids` and `ranks`; NULL: this view */
};

/* A view with one reference; takes what `uids` holds and leaves it empty. */
struct imap_view *imap_view_new(uint64_t mailbox_id, uint64_t modseq,
				uint32_t uidnext, struct uidset *uids);

/* A view of another point with the same messages. It shares their UIDs. */
struct imap_view *imap_view_advance(struct imap_view *view, uint64_t modseq,
				    uint32_t uidnext);
struct imap_view *imap_view_ref(struct imap_view *view);

/* True: they have the same messages. False: only a comparison can tell. */
bool imap_view_shares_uids(const struct imap_view *a,
			   const struct imap_view *b);

/* The sequence number of a UID of the view, in logarithmic time. */
uint32_t imap_view_seq(const struct imap_view *view, uint32_t uid);

/* The same for rising UIDs. `*at` is 0 at first, and keeps the position. */
uint32_t imap_view_next_seq(const struct imap_view *view, size_t *at,
			    uint32_t uid);

/* The UID of a sequence number from 1 to view->count. */
uint32_t imap_view_uid(const struct imap_view *view, uint32_t seq);

/* Drops one reference; *viewp becomes NULL. */
void imap_view_unref(struct imap_view **viewp);

/* A copy whose ranges are in `arena`: only to be read, never freed. */
struct uidset imap_uids_in_arena(struct arena *arena,
				 const struct uidset *uids);

#endif

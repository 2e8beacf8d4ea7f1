/*
 * Deciding a bound search program by sets of UIDs, without reading messages.
 */
#ifndef IMAP_SEARCH_SETS_H
#define IMAP_SEARCH_SETS_H

#include "imap/search.h"

#define IMAP_SEARCH_FLAGS 5 /* bits of enum imap_flag */

/* What is known about a mailbox. The sets may have UIDs of expunged mail. */
struct imap_search_sets {
	uint32_t flags; /* enum imap_flag: those that have a set */
	struct uidset flagged[IMAP_SEARCH_FLAGS]; /* by the number of the bit */
	uint64_t modseq;                          /* 0: there is no `changed` */
	struct uidset changed; /* messages with at least that MODSEQ */
};

/*
 * The flags and the highest MODSEQ that the program names, without their sets.
 */
struct imap_search_sets imap_search_sets_of(const struct imap_search *search);
void imap_search_sets_fini(struct imap_search_sets *sets);

/* The set of the lowest of `flags`. */
struct uidset *imap_search_flag_set(struct imap_search_sets *sets,
				    uint32_t flags);

/*
 * Removes from `uids` what cannot match. With `sure_r`, it also moves there
 * what does match if it exists, so that the undecided messages remain.
 */
void imap_search_decide(const struct imap_search *search,
			const struct imap_search_sets *sets,
			struct uidset *uids, struct uidset *sure_r);

#endif

/*
 * Which messages of a large mailbox have each flag other than \Seen, in the
 * node's memory (sort_cache.h). One scan makes the sets, and the MODSEQ index
 * keeps them up to date. All functions may be called from any thread.
 */
#ifndef SERVER_MAILBOX_FLAG_SETS_H
#define SERVER_MAILBOX_FLAG_SETS_H

#include "imap/search_sets.h"

#define FLAG_SETS_MESSAGES_MIN 2048 /* fewer are scanned by each search */

struct flag_sets;
struct node;
struct store_txn;

/* For reads of the local replica. NULL: another search has them. */
struct flag_sets *flag_sets_take(const struct node *node, uint32_t group,
				 uint64_t mailbox);

/* Does nothing with NULL. */
void flag_sets_put(const struct node *node, struct flag_sets **setsp);

/*
 * False: call it again in another transaction. True: `known` has got the sets
 * of the flags `wanted` as of `txn`, or none if the changes cannot be followed.
 */
bool flag_sets_read(struct flag_sets *sets, struct store_txn *txn,
		    uint32_t wanted, struct imap_search_sets *known);

#endif

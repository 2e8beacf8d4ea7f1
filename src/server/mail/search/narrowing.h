/*
 * Uses the search index to rule out candidates of one search. It cannot fail:
 * whatever the index does not know for certain stays a candidate.
 *
 * On a worker, except that freeing does not block.
 */
#ifndef SERVER_SEARCH_NARROWING_H
#define SERVER_SEARCH_NARROWING_H

#include "imap/search.h"
#include "server/mail/search/search_index.h"
#include "store/tables/env.h"

struct narrowing;

/* NULL: the index is off or of no use here. `candidates` is borrowed. */
struct narrowing *narrowing_new(struct search_index *index, uint64_t mailbox,
				const struct imap_search *program,
				const struct uidset *candidates);
void narrowing_free(struct narrowing **narrowingp);

/*
 * Consults one segment. `txn` reads the mailbox's group. Returns NULL if there
 * are more, and else the remaining candidates, which the narrowing owns.
 */
const struct uidset *narrowing_step(struct narrowing *narrowing,
				    struct store_txn *txn);

#endif

/*
 * What a reader of a replica has depended on. It tells whether a later snapshot
 * would give that reader the same, from the journal of written keys. The cost
 * follows the writes in between, and not the reads. One thread at a time.
 */
#ifndef NODE_CORE_READ_SET_H
#define NODE_CORE_READ_SET_H

#include "store/tables/journal.h"

/* All readers of a group's journal must use this filter. */
store_journal_filter *journal_filter_of(uint32_t group);

/* Zeroed: it holds for no snapshot. */
struct read_set {
	size_t reads;

	/* private */
	store_journal_filter *filter;
	struct store_mark mark;
	uint64_t index;   /* the log index of the reader's snapshot */
	uint32_t *tokens; /* a hash table; 0: a free slot */
	size_t slots;
	size_t count;
	struct buf unlisted; /* ranges that the journal leaves out */
	uint64_t digest;     /* of their rows */
};

/* Replaces the set with the reads of `txn` between these two calls. */
void read_set_begin(struct read_set *set, struct store_txn *txn,
		    uint32_t group);
void read_set_end(struct read_set *set, struct store_txn *txn);

/* True: those reads give the same in `txn`. False: they may not. */
must_use bool read_set_holds(struct read_set *set, struct store_txn *txn);

size_t read_set_bytes(const struct read_set *set);
void read_set_fini(struct read_set *set);

#endif

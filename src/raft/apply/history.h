/*
 * Which entries a state was built from: one record for each term.
 *
 * Raft assumes that a node never forgets what it has stored. After a node is
 * reverted to a snapshot of its disk, two majorities can commit different
 * entries, even under the same index and term. The history tells such states
 * apart, however much of their logs has been cut. It counts only entries with
 * commands, so all replicas write the same records.
 */
#ifndef RAFT_HISTORY_H
#define RAFT_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/pack.h"
#include "store/tables/env.h"

#define HISTORY_TERMS_MAX 4096 /* in memory: the newest */

/* Zeroed: there is none. */
struct history_term {
	uint64_t term;
	uint64_t first; /* log indexes */
	uint64_t last;
	uint64_t checksum; /* of the first entry */
};

/* By rising term. Zeroed: empty. */
struct history {
	struct history_term *terms;
	size_t count;
};

/* Sent between nodes. */
enum history_verdict {
	HISTORY_UNDECIDED = 0, /* the history has not come that far yet */
	HISTORY_AGREES = 1,    /* also if it no longer reaches back that far */
	HISTORY_DIVERGES = 2,
};

/* Leaves it empty. */
void history_fini(struct history *history);

/* The newest record. */
struct history_term history_newest(const struct history *history);

/* Replaces the newest record if it has the same term, and else appends. */
void history_add(struct history *history, const struct history_term *record);

/* Does the history contain the newest record of another replica? */
enum history_verdict history_compare(const struct history *history,
				     const struct history_term *other);

/* The encoding in rows, frames and files. */
void history_term_pack(const struct history_term *record, struct buf *out);
struct history_term history_term_unpack(struct unpack *in);

/* Replaces the history by the stored one; stores each of its records. */
void history_load(struct history *history, struct store_txn *txn);
void history_store(const struct history *history, struct store_txn *txn);

#endif

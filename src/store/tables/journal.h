/*
 * Tells which keys of an environment were written since an earlier moment, and
 * which keys a reader has depended on. A result that was computed from the
 * tables is still valid if the two have nothing in common.
 *
 * The journal is in memory. It starts when it is first read, and stops when
 * STORE_JOURNAL_MAX bytes have gathered since it was last read. One that is
 * kept needs no reader, and drops its oldest entries instead.
 */
#ifndef STORE_JOURNAL_H
#define STORE_JOURNAL_H

#include "store/tables/env.h"

#define STORE_JOURNAL_MAX (1u << 20)

/* ---- writes ---- */

/* A place in a journal. Zeroed: none. */
struct store_mark {
	uint64_t journal; /* random */
	uint64_t offset;

	/*
	 * The reader may add the log index that it has seen, or 0. That finds
	 * the place in the journal of another replica.
	 */
	uint64_t index;
};

/*
 * False: the write is left out. It may shorten the key and change the table. It
 * runs for every write, and must be the same in all calls for an environment.
 */
typedef bool store_journal_filter(unsigned *table, struct slice *key);

/* Starts and keeps it, or no longer. Any thread. */
void store_journal_keep(struct store_txn *txn, store_journal_filter *filter,
			bool is_kept);

/* Before a transaction applies the log entries that follow `index`. */
void store_journal_note_index(struct store_txn *txn, uint64_t index);

/*
 * Appends the writes since *mark to `entries`: all that `txn` sees, and perhaps
 * others. False: they are not known. Any thread.
 *
 * In both cases it moves *mark. Each write that a transaction begun from now on
 * does not see comes after that. The mark is zeroed if the journal has only
 * just started, and the writer has a transaction from before.
 */
must_use bool store_journal_read(struct store_txn *txn,
				 store_journal_filter *filter,
				 struct store_mark *mark, struct buf *entries);

/* A new snapshot beside `txn`. It has all writes before the last mark. */
must_use enum err store_journal_catch_up(struct store_txn *txn,
					 struct store_txn **txn_r);

/* Takes the first of them. False: there is none. */
bool store_journal_next(struct slice *entries, unsigned *table_r,
			struct slice *key_r);

/* ---- reads ---- */

/* What a reader has depended on: the rows whose key begins with `prefix`. */
struct store_range {
	unsigned table;
	struct slice prefix;
	bool any_case; /* the prefix is UTF-8, and stands for all spellings */
};

typedef void store_tracer(void *arg, const struct store_range *range);

/* Until the transaction ends, or `tracer` is NULL. */
void store_trace(struct store_txn *txn, store_tracer *tracer, void *arg);
bool store_is_traced(const struct store_txn *txn);

/*
 * For a search that passes over rows on which its result does not depend: the
 * range is traced instead of the cursor's moves.
 */
void store_trace_instead(struct store_cursor *cursor,
			 const struct store_range *range);

/* ---- tokens: hashes of a table and of the first bytes of a key ---- */

uint32_t store_range_token(const struct store_range *range);

/* Appends a uint32_t for each range of this kind that has the key. */
void store_key_tokens(unsigned table, struct slice key, bool any_case,
		      struct buf *tokens);

#endif

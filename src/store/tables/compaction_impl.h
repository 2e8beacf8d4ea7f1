/*
 * Inside of a compaction: what compaction*.c share, and what the rest of the
 * environment calls.
 */
#ifndef STORE_COMPACTION_IMPL_H
#define STORE_COMPACTION_IMPL_H

#include "store/tables/compaction.h"
#include "store/tables/deaths.h"
#include "store/tables/env_impl.h"

/*
 * The steps own the compaction, except from READY to SWAPPING: then checkpoints
 * do. It changes hands under the environment's write lock.
 */
enum compaction_state {
	COMPACTION_NEW,
	COMPACTION_JUDGING,
	COMPACTION_MEASURING,
	COMPACTION_COPYING,
	COMPACTION_READY,    /* the copy is complete and synced */
	COMPACTION_PINNED,   /* a checkpoint has begun; flushes are put off */
	COMPACTION_SWAPPING, /* no flush may run */
	COMPACTION_SWAPPED,
	COMPACTION_ENDED,
};

/* How far a walk through all tables has come. */
struct compaction_place {
	unsigned table;        /* those before it are done */
	struct store_key last; /* in it; empty: no row yet */
};

struct store_compaction {
	struct store_env *env;
	struct store_compaction_options options;
	struct store_compaction_status status;
	struct deaths deaths;
	struct compaction_place place;
	uint64_t file_size; /* bytes of the old file's pages */
	size_t page_room;   /* measuring: bytes left in the current leaf */
	unsigned tries;

	char *side;       /* the directory of the copy */
	MDB_env *mdb;     /* the copy; NULL before and after */
	bool decided;     /* a start may put the copy in service */
	struct buf stale; /* keys taken from `changed` */
	size_t stale_at;  /* the next one */

	/* Under the write lock. */
	enum compaction_state state;
	enum err err;       /* of the swap, or of `changed` overflowing */
	struct buf changed; /* {table, key} of the rows flushed meanwhile */
};

/* ---- compaction_rows.c; `from` is a snapshot of the old file ---- */

/* Adds to status.total the pages that the next rows will take. */
must_use enum err compaction_measure(struct store_compaction *compaction,
				     MDB_txn *from);

/* Brings some stale rows up to date, and copies the next slice. */
must_use enum err compaction_copy(struct store_compaction *compaction,
				  MDB_txn *from);

/* Under the write lock: takes the changed keys if no stale ones are left. */
void compaction_take_changed(struct store_compaction *compaction);

/* Every table was walked, and every key that was taken is up to date. */
bool compaction_is_caught_up(const struct store_compaction *compaction);

/* ---- compaction_swap.c ---- */

/* Creates the empty copy, and removes it. */
must_use enum err compaction_side_open(struct store_compaction *compaction);
void compaction_side_drop(struct store_compaction *compaction);

/* The error for one of LMDB's or the system's, met in the copy. */
enum err compaction_side_error(const struct store_compaction *compaction,
			       int rc, const char *what);

/* ---- for the environment ---- */

/* Under the write lock: a flush writes or deletes this row. */
void store_compaction_note(struct store_env *env, unsigned table,
			   struct slice key);

/* Under the write lock: a checkpoint has taken its pin. */
void store_compaction_pinned(struct store_env *env);

/* That checkpoint was cancelled. Takes the write lock itself. */
void store_compaction_unpinned(struct store_env *env);

/* Under the write lock: flushes should wait for a swap. */
bool store_compaction_holds_flushes(const struct store_env *env);

/*
 * Before a flush that cannot be put off. Releases the write lock while it
 * waits, so no write transaction may be open.
 */
void store_compaction_await_swap(struct store_env *env);

/* Closes the file that a swap has replaced. False: it is still in use. */
bool store_env_close_replaced(struct store_env *env);

/*
 * Instead of syncing the old file: makes the copy the checkpoint of env->next,
 * and puts it in service. Sets `*swapped_r`; if it is false, the checkpoint
 * goes on as usual. ERR_IO: it is unknown which file a start will find.
 */
must_use enum err store_compaction_swap(struct store_env *env, bool *swapped_r);

#endif

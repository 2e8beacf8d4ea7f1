/*
 * Online compaction of an environment. LMDB reuses free pages but never gives
 * them back, so the rows are copied into a new file with full pages, which then
 * replaces the old one (docs/design/storage.md, "Compaction").
 *
 * Reads and writes continue, and `struct store_env *` stays the same. The
 * caller runs one step after another on workers and does what each asks for.
 * An environment has at most one compaction at a time.
 */
#ifndef STORE_COMPACTION_H
#define STORE_COMPACTION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

/* What a compaction must save: a part of the file in percent, and bytes. */
#define COMPACTION_QUICK_PERCENT 50
#define COMPACTION_CAREFUL_PERCENT 30
#define COMPACTION_AUTOMATIC_MIN (2u * 1024 * 1024)
#define COMPACTION_THOROUGH_PERCENT 10
#define COMPACTION_THOROUGH_MIN (128u * 1024)

/* Or: one pair of neighbouring leaves in so many is apart in the file. */
#define COMPACTION_SCATTERED_SHARE 8

/* A table that is a smaller part of its file is not worth a copy of it. */
#define COMPACTION_SCANNED_SHARE 64

/* Bytes of rows that one step reads. */
#define COMPACTION_SLICE (1024u * 1024)

/* Bytes of changed keys that may wait for the copy to catch up. */
#define COMPACTION_BACKLOG_MAX (16u * 1024 * 1024)

/* Bytes that the write buffer may grow to during the swap; then writes wait. */
#define COMPACTION_BUFFER_MAX (8u * 1024 * 1024)

/* Checkpoints at which the swap is tried. */
#define COMPACTION_TRIES_MAX 8

struct disk;
struct store_env;
struct store_compaction;

/* How it is decided whether a file is worth compacting. */
enum store_compaction_kind {
	/* By its free pages alone, which costs nothing. */
	COMPACTION_QUICK,
	/* Reads all rows, to see what half-empty pages waste too. */
	COMPACTION_CAREFUL,
	/*
	 * For an administrator: the same after a checkpoint, and even if
	 * earlier compactions have crashed the process.
	 */
	COMPACTION_THOROUGH,
	/* For a wipe: always, after a checkpoint. */
	COMPACTION_FORCED,
};

struct store_compaction_options {
	enum store_compaction_kind kind;

	/*
	 * Bytes of the disk that the copy leaves free; half of them if the disk
	 * has fewer already.
	 */
	uint64_t reserve;

	/*
	 * A table that clients scan. Unless the compaction is a quick one, it
	 * also makes the file worth copying if its leaves are scattered.
	 */
	bool has_scanned_table;
	unsigned scanned_table;
};

/* What the caller does before the next step. */
enum store_compaction_next {
	COMPACTION_NEXT_STEP,
	COMPACTION_NEXT_CHECKPOINT, /* begins one, and waits for its end */
	COMPACTION_NEXT_WAIT, /* snapshots of the old file are open; may stop */
	COMPACTION_NEXT_END,
};

struct store_compaction_status {
	enum store_compaction_next next;
	bool copied;     /* the file was worth compacting */
	bool swapped;    /* the new file is in service */
	uint64_t done;   /* bytes of rows copied */
	uint64_t total;  /* an estimate of the new file's size */
	uint64_t before; /* bytes on the disk; both are set once swapped */
	uint64_t after;
};

/* Does no I/O. Any thread. */
struct store_compaction *
store_compaction_new(struct store_env *env,
		     const struct store_compaction_options *options);

/*
 * A few milliseconds of work, or one fsync. On a worker.
 *
 * After an error the old file stays in service, and the compaction can only be
 * freed. ERR_FULL: no room for the copy; ERR_BUSY: writes come faster than it
 * catches up; ERR_CORRUPT: damaged rows; ERR_LIMIT: no address space; ERR_IO.
 */
must_use enum err
store_compaction_step(struct store_compaction *compaction,
		      struct store_compaction_status *status_r);

/*
 * Removes an unfinished copy. At any point, but before the environment is
 * closed. Blocks.
 */
void store_compaction_free(struct store_compaction **compactionp);

/*
 * Before the environment in `path` is opened, or when it is out of service:
 * completes a swap that a crash has interrupted, or removes an unfinished copy.
 */
must_use enum err store_compaction_settle(struct disk *disk, const char *path);

#endif

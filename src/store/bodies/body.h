/*
 * Bodies: the octets of messages, named by their SHA-256, in append-only
 * segments with a node-local index (architecture.md 4, "Bodies").
 *
 * A body exists once its trailer is durable, and not before. It stays as long
 * as a *hold* stands on it or a row of a local group names it; the sweep
 * decides, by two tests that the caller gives.
 *
 * Threads: each operation is started on the executor that it names as `home`
 * and answered there, once, from a later turn. Whatever blocks happens on the
 * two executors of the options. Functions that are called "blocking" may be
 * called by any thread that may block. Storage of an operation is the caller's
 * until its callback has run.
 *
 * ERR_IO from a write is final: the store refuses all further writes, and the
 * process should end (libraft.md R5).
 */
#ifndef STORE_BODY_H
#define STORE_BODY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/disk.h"
#include "base/err.h"
#include "base/list.h"
#include "base/slice.h"
#include "base/task.h"

/* Up to here a body is collected in memory and goes to the shared segment. */
#define BODY_CHUNK (64u * 1024)

/* The largest body, in octets: a limit for lengths read from disk. */
#define BODY_MAX ((uint64_t)1 << 32)

struct body_store;
struct store_env;

/*
 * Who still needs a body, though no row may name it yet: an operation of a
 * group. proposer 0 is no hold.
 */
struct body_hold {
	uint32_t group;
	uint32_t slot;
	uint64_t proposer;
	uint64_t turn;
};

struct body_options {
	const char *path;       /* of the segments; made if absent; copied */
	const char *index_path; /* of the index; NULL: path/index; copied */
	struct disk *disk;
	struct executor *writer; /* a thread of its own: appends and fsyncs */
	struct executor *pool;   /* workers, in any order, many at a time */
	uint64_t segment_size;   /* of shared segments; 0 = 64 MiB */
	uint64_t min_free;       /* octets of the disk that new bodies leave */
	const char *reserve; /* directory (reserve.h); NULL: there is none */
	uint64_t index_map_size; /* octets of address space; 0 = default */
	unsigned max_readers;    /* threads that may read at once */
	bool clean;     /* the last stop was clean (store/tables/env.h) */
	bool has_peers; /* they can serve the bodies for a while */

	/*
	 * Descriptors that are kept open between uses: of segments that were
	 * read, and of large bodies that are being written; 0 = 256 each. They
	 * are opened and read on `client_disk`, whose ERR_BUSY (no free
	 * descriptor, or a hung disk) fails one read or write and no more;
	 * NULL: `disk`.
	 */
	unsigned read_files;
	unsigned upload_files;
	struct disk *client_disk;

	/*
	 * A write or a sync has failed, and none will be tried again. Once, on
	 * the thread that met it. NULL: the process ends, as the next one may
	 * find the disk well again (libraft.md R5).
	 */
	void (*fail)(void *arg);
	void *fail_arg;

	/*
	 * Ends the process if `path` is no longer on its volume. Called when a
	 * segment has been created, and when a write fails. Any thread; may
	 * block; may be NULL.
	 */
	void (*check_volume)(const void *arg);
	const void *volume_arg;

	/* Of the index, as in struct store_env_options; may be NULL. */
	void (*synced)(void *arg, struct store_env *env);
	void *synced_arg;
};

/*
 * Opens the store and reads what the index does not know yet from the
 * segments; a lost or damaged index is made again from them. Blocking.
 *
 * ERR_IO, ERR_FULL. Damage inside segments is counted (stats), not an error.
 */
must_use enum err body_store_open(const struct body_options *options,
				  struct body_store **store_r);

/*
 * No operation may be outstanding. Blocking. With `clean` everything is
 * indexed and a checkpoint of the index is made: only ERR_NONE permits the
 * mark of a clean stop. Without it the files stay as they are.
 */
must_use enum err body_store_close(struct body_store **storep, bool clean);

/*
 * From now on writing and "have it" answer ERR_UNAVAILABLE; reading goes on.
 * Any thread. Parking is for the rest of the process's life.
 */
void body_store_park(struct body_store *store);

/*
 * Compress and pack records from now on. Until then the store keeps to the
 * formats that it has, so an upgrade that waits leaves it readable by the
 * program that wrote it. Any thread.
 */
void body_store_allow_packing(struct body_store *store);

/* ---- bodies that are durable in the log ---- */

/* Memory of the bodies that were put and are not written yet. */
#define BODY_PUT_MEMORY_MAX (8u * 1024 * 1024)

/*
 * Stores a copy of at most BODY_CHUNK bytes, whose SHA-256 the caller has
 * checked. The body can be read at once, has no hold, and is durable after the
 * next body_store_sync. Implies body_store_allow_packing. Blocking, but it
 * waits for no executor: over BODY_PUT_MEMORY_MAX it writes by itself.
 *
 * It may use the disk space below min_free; see body_store_is_full.
 *
 * ERR_FULL, ERR_UNAVAILABLE, ERR_IO: nothing was stored.
 */
must_use enum err body_put(struct body_store *store, const struct sha256 *hash,
			   struct slice bytes);

/* Likewise for a body of `length` bytes that body_compress has compressed. */
must_use enum err body_put_compressed(struct body_store *store,
				      const struct sha256 *hash,
				      struct slice bytes, size_t length);

/*
 * Appends the frame in which a store would keep at most BODY_CHUNK bytes.
 * False: compression saves too little, and nothing is appended. Any thread.
 */
bool body_compress(struct body_store *store, struct slice bytes,
		   struct buf *out);

/* The reverse. False: `frame` does not hold `length` bytes. Any thread. */
must_use bool body_decompress(struct body_store *store, struct slice frame,
			      size_t length, struct buf *out);

/*
 * These enclose the puts of a transaction and its commit. The sweep drops no
 * body that was put in between, although no row refers to it yet. Any thread.
 */
uint64_t body_puts_begin(struct body_store *store);
void body_puts_end(struct body_store *store, uint64_t token);

/*
 * Whether the store has the body, for a transaction that will refer to it. Call
 * it between the two above: a body that is found is protected as if it had been
 * put. Blocking.
 */
bool body_keep(struct body_store *store, const struct sha256 *hash);

/*
 * Makes every body durable that was put before the call, also in a parked
 * store. Blocking, and waits for no executor.
 *
 * ERR_FULL: the bodies stay in memory; try again later. ERR_IO.
 */
must_use enum err body_store_sync(struct body_store *store);

/* New mail should be refused for lack of disk space. Any thread; cheap. */
bool body_store_is_full(struct body_store *store);

/* ---- writing ---- */

struct body_write;

typedef void body_write_event(struct body_write *write);

/*
 * One body on its way to the disk.
 *
 *   body_write_begin, body_write_add ..., then body_write_finish or _abort
 */
struct body_write {
	/* set by the caller before body_write_begin */
	struct executor *home;
	void *owner;                 /* not looked at */
	struct body_hold hold;       /* proposer 0: none, a row names it */
	const struct sha256 *expect; /* NULL, or the name that it must have */

	/* valid in the callback of finish */
	enum err err;
	struct sha256 hash;
	uint64_t length; /* octets */

	/* store/'s own */
	struct body_store *store;
	struct body_upload *upload;
	body_write_event *ready;
	body_write_event *done;
	struct list link;
	struct task task;
};

/*
 * `ready` runs on `home` whenever there is room again after body_write_add
 * has left none: the back-pressure to the client.
 */
void body_write_begin(struct body_store *store, struct body_write *write,
		      body_write_event *ready);

/* Octets that body_write_add takes now; 0: wait for `ready`. */
size_t body_write_room(const struct body_write *write);

/*
 * Takes a copy of at most body_write_room octets; never blocks. A failure of
 * the disk meanwhile shows at the end: what follows is counted and dropped.
 */
void body_write_add(struct body_write *write, struct slice octets);

/*
 * `done` runs when the body and its hold are durable, or with `err`:
 *
 *   ERR_FULL, ERR_TOO_BIG, ERR_BUSY: nothing was stored
 *   ERR_INVALID: it has another name than `expect`; nothing was stored
 *   ERR_UNAVAILABLE: the store is parked
 *   ERR_IO: unknown, and the end of all writing
 *
 * A body that is here already only gets the hold.
 */
void body_write_finish(struct body_write *write, body_write_event *done);

/* Instead of finish: `done` runs with ERR_CANCELLED, all traces are gone. */
void body_write_abort(struct body_write *write, body_write_event *done);

struct body_have;

typedef void body_have_done(struct body_have *have);

/* The question "have it", by hash. */
struct body_have {
	/* set by the caller */
	struct executor *home;
	void *owner;
	struct body_hold hold; /* never none */
	struct sha256 hash;

	/* valid in `done` */
	enum err err;
	uint64_t length;

	/* store/'s own */
	struct body_store *store;
	body_have_done *done;
	struct list link;
	struct task task;
};

/*
 * ERR_NONE: it is here, whole as far as known, and the hold is durable.
 * ERR_MISSING_BODY; ERR_UNAVAILABLE, ERR_FULL, ERR_IO as above.
 */
void body_have(struct body_store *store, struct body_have *have,
	       body_have_done *done);

/* ---- reading: blocking ---- */

/* A run of octets of one body. */
struct body_piece {
	struct sha256 hash;
	uint64_t offset;
	size_t len; /* wanted */
	void *out;  /* room for `len` octets */

	size_t got;   /* less than `len` only at the end of the body */
	enum err err; /* as of body_read; got is 0 then */
};

/*
 * What is given was checked: the body is kept in blocks with a checksum each,
 * and a block is read whole or not at all. A flipped bit is ERR_CORRUPT; the
 * store then forgets the body, so that "have it" says no and a new copy can
 * be written; later reads say ERR_MISSING_BODY.
 *
 * ERR_MISSING_BODY; ERR_CORRUPT; ERR_VERSION: written by a later release;
 * ERR_IO. An offset at or behind the end gives 0 octets.
 */
must_use enum err body_read(struct body_store *store, const struct sha256 *hash,
			    uint64_t offset, void *out, size_t len,
			    size_t *got_r);

/* Many at once; each has its own `err`. Order them by body: runs are shared. */
void body_read_many(struct body_store *store, struct body_piece *pieces,
		    size_t count);

/*
 * The same without the disk, so a loop may call it. Stops at the first piece
 * that is not wholly in the cache; returns how many were read.
 */
size_t body_read_cached(struct body_store *store, struct body_piece *pieces,
			size_t count);

/* ERR_MISSING_BODY. */
must_use enum err body_length(struct body_store *store,
			      const struct sha256 *hash, uint64_t *length_r);

/*
 * Reads all of it and compares the SHA-256. Errors are those of body_read, but
 * a read error that persists is ERR_CORRUPT (body_damage.h).
 */
must_use enum err body_check(struct body_store *store,
			     const struct sha256 *hash);

/* ---- upkeep: one of these at a time ---- */

/*
 * Every local group has applied an index from a read-index round begun after
 * the start (or rebuild) and none is parked. False at first; while it is
 * false nothing is dropped. Any thread, at any time.
 */
void body_store_caught_up(struct body_store *store, bool caught_up);

struct body_sweep;

typedef void body_sweep_done(struct body_sweep *sweep);

/*
 * Drops what nobody needs and gives the room of thin segments back. When disk
 * space is short it also compacts segments that are mostly in use, and the one
 * that is being written.
 */
struct body_sweep {
	/* set by the caller */
	struct executor *home;
	void *owner;

	/*
	 * Does the state of its group show the hold's turn as resolved or its
	 * proposer as fenced? True is for ever. Called on the pool and on the
	 * writer. A test on a group that this node has no replica of: false.
	 */
	bool (*is_resolved)(void *arg, const struct body_hold *hold);

	/*
	 * Does a row of any local group name the body? It is called after
	 * is_resolved, and must see what that has seen. Called on the pool and
	 * on the writer, so it must not wait.
	 */
	bool (*is_named)(void *arg, const struct sha256 *hash);

	/*
	 * The body stays but may be garbage, so the next partial sweep should
	 * list it. Called on the pool and on the writer. May be NULL.
	 */
	void (*defer)(void *arg, const struct sha256 *hash);
	void *arg;

	/*
	 * A partial sweep examines only the bodies with these ascending
	 * prefixes (body_prefix). It compacts only their segments, and those
	 * from `new_segments` on.
	 */
	bool partial;
	const uint64_t *prefixes;
	size_t prefix_count;
	uint64_t new_segments; /* in `done`: the value for the next sweep */

	/* valid in `done` */
	enum err err;    /* ERR_UNAVAILABLE: not caught up, or parked */
	uint64_t bodies; /* dropped */
	uint64_t holds;  /* dropped */
	uint64_t octets; /* of segments given back to the disk */

	/* store/'s own */
	struct body_store *store;
	body_sweep_done *done;
	struct body_sweep_run *run;
	struct task task;
};

/* Runs on the two executors; `done` on the home of the caller. */
void body_sweep(struct body_store *store, struct body_sweep *sweep,
		body_sweep_done *done);

/* Bytes of uncompressed bodies that one compaction converts. */
#define BODY_CONVERT_STEP (128u * 1024 * 1024)

#define BODY_VERIFY_LISTED_MAX 100

struct body_verify;

typedef void body_verify_event(struct body_verify *verify);

/* Reads every body and compares it with its name. */
struct body_verify {
	/* set by the caller */
	struct executor *home;
	void *owner;
	body_verify_event *progress; /* on `home`, each 64 MiB; may be NULL */
	bool stop; /* may be set on `home` at any time: ends early */

	/* valid in the callbacks */
	enum err err;    /* ERR_NONE: walked to the end, or stopped */
	uint64_t bodies; /* looked at */
	uint64_t octets;
	uint64_t damaged; /* not what their name says; forgotten */
	struct sha256 listed[BODY_VERIFY_LISTED_MAX]; /* the first of them */

	/* store/'s own */
	struct body_store *store;
	body_verify_event *done;
	struct body_verify_run *run;
	struct task task;
};

/* `progress` and `done` run on the home of the caller. */
void body_verify(struct body_store *store, struct body_verify *verify,
		 body_verify_event *done);

struct body_checkpoint;

typedef void body_checkpoint_done(struct body_checkpoint *checkpoint);

/* A checkpoint of the index (store/tables/checkpoint.h). */
struct body_checkpoint {
	struct executor *home;
	void *owner;

	enum err err; /* ERR_FULL: try again later; ERR_IO */

	/* store/'s own */
	struct body_store *store;
	body_checkpoint_done *done;
	struct task task;
};

/* Not while one is under way. `done` runs on the home of the caller. */
void body_store_checkpoint(struct body_store *store,
			   struct body_checkpoint *checkpoint,
			   body_checkpoint_done *done);

/* The environment of the body index. */
struct store_env *body_store_index(struct body_store *store);

/* As store_checkpoint_due, of the index. Any thread. */
bool body_store_checkpoint_due(struct body_store *store, uint64_t age_ms);

typedef void body_hold_each(void *arg, const struct sha256 *hash,
			    const struct body_hold *hold);

/*
 * Each hold that stands on one body, or on any if `hash` is NULL; some perhaps
 * twice. Blocking, and one long snapshot of the index.
 */
must_use enum err body_holds(struct body_store *store,
			     const struct sha256 *hash, body_hold_each *each,
			     void *arg);

struct body_stats {
	uint64_t bodies;            /* indexed */
	uint64_t holds;             /* indexed */
	uint64_t live_octets;       /* records of indexed bodies */
	uint64_t segments;          /* files */
	uint64_t segment_octets;    /* written, without what is preallocated */
	uint64_t pending;           /* rows that are not indexed yet */
	uint64_t fresh_bodies;      /* not indexed yet */
	uint64_t fresh_octets;      /* their records */
	uint64_t raw_bytes;         /* of all bodies, uncompressed */
	uint64_t old_bytes;         /* indexed records that are not converted */
	uint64_t appended;          /* records since start */
	uint64_t fsyncs;            /* group commits since start */
	uint64_t damaged;           /* bodies found so since start */
	struct sha256 damaged_hash; /* of the last; `damaged` > 0 */
	uint64_t damaged_segment;   /* its file */
	uint64_t damaged_offset;    /* of its record in it */
	uint64_t io_errors;
	uint64_t full_errors;
	bool full;   /* new bodies are refused for lack of disk space */
	bool parked; /* new bodies are refused: the index is damaged */
};

/*
 * Checks the free disk space and updates body_stats.full, which a refused body
 * sets at once. Returns the free bytes; UINT64_MAX if unknown. Blocking.
 */
uint64_t body_store_check_space(struct body_store *store);

/* A write has found the disk full: the next check also tries to allocate. */
void body_store_doubt_space(struct body_store *store);

/* The disk reports free bytes, but a quota or its inodes are used up. */
bool body_store_is_denied(struct body_store *store);

/* The disk cannot take `size` bytes, even below min_free. Blocks. */
bool body_store_lacks(struct body_store *store, uint64_t size);

/* Any thread; cheap. */
void body_store_get_stats(struct body_store *store, struct body_stats *stats_r);

#endif

/*
 * Inside of an environment: shared by the files that use LMDB only.
 */
#ifndef STORE_ENV_IMPL_H
#define STORE_ENV_IMPL_H

#include <pthread.h>
#include <stdatomic.h>

#include <lmdb.h>

#include "base/list.h"
#include "base/panic.h"
#include "store/tables/checkpoint.h"
#include "store/tables/env.h"
#include "store/tables/journal_impl.h"
#include "store/tables/map_cursor.h"

/* In front of the fields: version u8, xxh3-64 little-endian. */
#define STORE_VALUE_HEAD 9

/* A durable state, or one on its way there. */
struct store_pin {
	MDB_txn *txn;    /* NULL: no pin */
	uint64_t number; /* of the LMDB transaction that made the state */
	struct store_position at;
	struct buf metas; /* the first two pages of the map's file */
};

/* Keys from `from` to before `to`, which the writer knows to have no row. */
struct store_gap {
	struct store_key from;
	struct store_key to;
};

struct store_txn {
	struct store_env *env;
	MDB_env *map;          /* of a snapshot: the file that it reads */
	MDB_txn *mdb;          /* read-only, also in the write transaction */
	struct buffer *buffer; /* over it; NULL: LMDB has everything */
	uint64_t as_of;        /* the commit of the buffer that it sees */
	enum err err;          /* the first failure */
	bool write;
	bool is_open;         /* `mdb` is not reset, though it may be idle */
	unsigned table;       /* that was read last: where damage was met */
	unsigned cursors;     /* open ones: must be none at the end */
	struct list link;     /* in env->idle */
	store_tracer *tracer; /* may be NULL */
	void *tracer_arg;
	const void *untraced; /* the handle of store_trace_instead */

	/* Of write transactions: how many writes each table has seen. */
	uint64_t writes[STORE_TABLES_MAX];
};

struct store_env {
	char *path;
	struct disk *disk;
	MDB_env *mdb; /* a compaction replaces it, under both locks */
	uint64_t map_size;
	size_t page_size;                    /* octets */
	const char *names[STORE_TABLES_MAX]; /* of the tables, borrowed */
	MDB_dbi tables[STORE_TABLES_MAX];
	unsigned table_count; /* 0 until they are open */
	unsigned table_max;
	void (*synced)(void *arg, struct store_env *env);
	void *synced_arg;
	struct journal *journal;

	/*
	 * Under `write_lock`: one write transaction or flush at a time. It is
	 * taken before `lock`, and only by threads that may block.
	 */
	pthread_mutex_t write_lock;
	struct store_txn writer;
	struct store_gap *gaps[STORE_TABLES_MAX]; /* NULL: none is known */
	MDB_txn *counter; /* the writer's snapshot; reads what a flush freed */
	bool counter_is_open;
	struct map_finder finders[STORE_TABLES_MAX]; /* of `writer` */
	struct deaths *deaths;               /* of flushes; may be NULL */
	struct store_compaction *compaction; /* that is copying, or NULL */
	pthread_cond_t swap_ended;
	size_t flush_retry_at; /* bytes of the buffer, while `disk_full` */

	/* Any thread. */
	_Atomic uint64_t used;  /* octets of live pages */
	_Atomic uint64_t dirty; /* octets dirtied since the last checkpoint */
	_Atomic uint64_t buffered; /* bytes in the write buffer */
	_Atomic int failed;        /* enum err; of an fsync or a commit */
	_Atomic bool map_full;     /* a write found no page left in it */
	_Atomic bool damaged;      /* store_env_is_damaged */
	_Atomic bool disk_full;    /* the last flush found no disk space */
	_Atomic bool has_headroom; /* as of the last store_env_add_tail */
	struct map_scan_memory scans[STORE_TABLES_MAX];
	atomic_int probes_left; /* of store_read_around */

	/*
	 * The one lock of the store: snapshots are begun and ended on every
	 * thread, and a queue to one of them would cost more than the read.
	 */
	pthread_mutex_t lock;
	struct buffer *buffer; /* NULL: empty; changed under both locks */
	struct list idle;      /* read transactions between two uses */
	uint64_t newest;  /* idle snapshots of this number stay open; 0: none */
	unsigned readers; /* idle and open ones */
	unsigned max_readers;
	unsigned copies;          /* store_env_copy calls that read `mdb` */
	unsigned compactions;     /* that exist, copying or not */
	_Atomic bool released;    /* store_env_release: no new user may begin */
	MDB_env *replaced;        /* the file before the last compaction */
	unsigned replaced_users;  /* its open snapshots and copies */
	struct store_pin durable; /* of the last durable checkpoint */
	struct store_pin next;    /* of the one under way */
	uint64_t next_dirty;      /* octets that it will make durable */
	bool put_back; /* the state is that of the checkpoint's file */
	struct store_damage damage;
};

static inline MDB_val store_val_of(struct slice s)
{
	/* LMDB takes no const, but does not write through what it is given. */
	union {
		const uint8_t *in;
		void *out;
	} data = { .in = s.data };

	return (MDB_val){ s.len, data.out };
}

/*
 * Corrects the result of an LMDB call that began with errno 0. LMDB reports a
 * short write as EIO, but that is how a disk usually fills up.
 */
int store_write_code(int rc);

/* Our error for one of LMDB's; own bugs panic. Logs what is not expected. */
enum err store_env_error(struct store_env *env, int rc, const char *what);

/*
 * Takes the result of a read of txn->table (map_cursor.h), and the cursor's
 * key. False: there is no such row, or the transaction has failed now.
 */
bool store_txn_found(struct store_txn *txn, int rc, struct slice key);

/* Checks one of LMDB's own tables, or both, in a read-only transaction. */
int store_check_own_table(MDB_txn *txn, MDB_dbi table, size_t last_page);
must_use enum err store_check_own_tables(struct store_env *env, MDB_txn *txn);

/*
 * Lengthens the file by what damaged pages may read behind it, and allocates
 * room for flushes on a full disk. Best effort.
 */
void store_env_add_tail(struct store_env *env);

/*
 * Puts the metas of the last durable checkpoint back unless `clean`; makes
 * env->durable.at and .number. Before the environment is opened.
 */
must_use enum err store_checkpoint_recover(struct store_env *env, bool clean);

/*
 * Pins the state that the environment opened with, and makes a checkpoint of
 * it unless it is the one that was put back. Before the first write.
 */
must_use enum err store_checkpoint_start(struct store_env *env);

/* Opens the map in `path` with the limits of `env`. Returns LMDB's code. */
int store_map_open(const struct store_env *env, const char *path,
		   MDB_env **mdb_r);

/* The stored bytes of a value match their checksum. */
bool store_value_is_whole(struct slice key, struct slice data);

/* Under `lock`: frees the read transactions that are not in use. */
void store_readers_drop_idle(struct store_env *env);

/* Pins the newest state of the map; writes the checkpoint file of a pin. */
must_use enum err store_pin_take(struct store_env *env, struct store_pin *pin);
must_use enum err store_pin_make_durable(struct store_env *env,
					 struct store_pin *pin);
void store_pin_drop(struct store_pin *pin);

/* Allocates the file for a checkpoint on a full disk; best effort. */
void store_checkpoint_prepare(struct store_env *env);

/* Reads the checkpoint file. ERR_NOTFOUND; ERR_CORRUPT. */
must_use enum err store_checkpoint_check(struct store_env *env);

/* Lets all pins go. */
void store_checkpoint_stop(struct store_env *env);

/* ---- under the write lock ---- */

/* Adds the pages of the transaction `number`, just committed. */
void store_dirty_count(struct store_env *env, uint64_t number);

/*
 * Opens `counter` on the newest state of the map. Returns LMDB's code.
 *
 * A new LMDB snapshot has to look up each table again, and the map changes only
 * with a flush. So `counter` and idle readers stay open until the next one.
 */
int store_counter_begin(struct store_env *env);

/* Under the write lock: closes them, so that their pages can be reused. */
void store_snapshots_reset(struct store_env *env);

/* An LMDB write transaction. Panics unless the last checkpoint is pinned. */
must_use enum err store_map_begin(struct store_env *env, MDB_txn **txn_r);
must_use enum err store_map_commit(struct store_env *env, MDB_txn *txn);

/* Writes the buffer to LMDB, with the open transaction, and drops it. */
must_use enum err store_buffer_flush(struct store_env *env);

/* After a flush has failed with `err`: commits may go on in memory. */
bool store_buffer_may_overflow(struct store_env *env, enum err err);

/* The buffer has reached one of its limits. */
bool store_buffer_is_large(struct store_env *env);

/* The map is sure to have room for a flush of the buffer. */
bool store_buffer_fits(struct store_env *env);

void store_gaps_forget(struct store_env *env);

#endif

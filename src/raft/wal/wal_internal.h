/*
 * Inside of the write-ahead log: what wal.c, wal_scan.c, wal_file.c and
 * wal_write.c share. The contract for everybody else is wal.h.
 *
 * The loop owns all of this. The writer sees a batch, and the pool a job,
 * while they are out; both come back by a task.
 */
#ifndef RAFT_WAL_INTERNAL_H
#define RAFT_WAL_INTERNAL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/disk.h"
#include "base/list.h"
#include "base/task.h"
#include "base/timer.h"
#include "raft/wal/wal.h"
#include "raft/wal/wal_group.h"
#include "raft/wal/wal_record.h"
#include "raft/wal/wal_segment.h"

/* Octets of records in one write: what a disk takes without a long stall. */
#define WAL_BATCH_MAX (8 * 1024 * 1024)

/* Files that are needed before slow groups are copied out of the oldest. */
#define WAL_CHAIN_MAX 4

/* How often free space is looked at, and a full disk tried again. */
#define WAL_SPACE_MS 1000
#define WAL_RETRY_MS 1000
#define WAL_FULL_MS 200 /* while it is below the limit */

struct wal_segment {
	struct list link;
	struct wal_segment_head head;
	int fd;      /* -1: not open */
	bool direct; /* the writer's: `fd` bypasses the page cache */
};

static inline uint64_t wal_segment_first(const struct wal_segment *segment)
{
	return segment->head.start + WAL_BLOCK;
}

static inline uint64_t wal_segment_end(const struct wal_segment *segment)
{
	return segment->head.start + segment->head.size;
}

/* Where files are: borrowed by jobs on other executors, never changed. */
struct wal_place {
	struct disk *disk;
	char *path;
};

/* ---- wal_file.c: blocking ---- */

/* How a new file comes to be. */
struct wal_make {
	struct wal_segment_head head;
	uint64_t recycle; /* start of a released file of this size, or 0 */
};

/*
 * Makes the file ready for writing under its final name; everything about it
 * is durable afterwards.
 */
must_use enum err wal_file_make(const struct wal_place *place,
				const struct wal_make *make, int *fd_r);

/* The file that begins at log position `start`; blocking. */
must_use enum err wal_file_open(const struct wal_place *place, uint64_t start,
				int *fd_r);
must_use enum err wal_file_read_head(const struct wal_place *place, int fd,
				     struct wal_segment_head *head_r);
void wal_file_close(const struct wal_place *place, int *fd);
must_use enum err wal_file_remove(const struct wal_place *place,
				  uint64_t start);

/* Writes through `fd` bypass the page cache, if the disk can do that. */
void wal_file_direct(const struct wal_place *place, int fd, bool on);

/* Moves the contents to an aligned address within `bytes`, for one write. */
struct slice wal_file_align(struct buf *bytes);

/* Overwrites [from, to) of a file with zeroes; not synced. */
must_use enum err wal_file_zero(const struct wal_place *place, int fd,
				uint64_t from, uint64_t to);

/* Reserves `size` octets against a full disk; there already: nothing. */
must_use enum err wal_ballast_make(const struct wal_place *place,
				   uint64_t size);

/* The next wal_file_make uses the blocks of the ballast, or of a log file. */
must_use enum err wal_ballast_use(const struct wal_place *place);
must_use enum err wal_file_set_aside(const struct wal_place *place,
				     uint64_t start);

/* ---- wal_write.c: the writer ---- */

/* One record of a batch. */
struct wal_item {
	struct wal_record record;
	const struct wal_entry *entries; /* of WAL_ENTRIES, borrowed */
	unsigned count;
	size_t payload_at; /* of the others: in the batch's `payloads` */
	size_t payload_len;
};

struct wal_batch {
	struct task task;
	struct wal *wal;

	/* set by the loop */
	struct wal_segment *segment;
	struct wal_segment *jump_from; /* the file before, or NULL */
	uint64_t jump_at;              /* lsn of the MARK that leads over */
	uint64_t start;                /* lsn of the first record */
	uint64_t end;                  /* of the next batch */
	uint64_t synced;
	struct wal_item *items;
	size_t item_count;
	size_t item_cap;
	struct buf payloads;
	struct list ops; /* to be completed */

	/* the writer's */
	struct buf octets;
};

/* On the writer: writes, syncs, comes back to wal_batch_done on the loop. */
void wal_batch_write(struct task *task);

/* On the loop. */
void wal_batch_done(struct task *task);

/* Any executor; never comes back in production. */
void wal_die(struct wal *wal, const char *what, uint64_t start, enum err err);

/* ---- wal_scan.c ---- */

/* Fills the groups and files of an existing log; `clean` as in wal_options. */
must_use enum err wal_scan(struct wal *wal, bool clean, struct buf *why);

/* ---- wal_copy.c: slow groups leave the oldest file ---- */

/* A few runs on their way from an old file to the end of the log. */
struct wal_copy {
	struct task task;
	struct wal *wal;
	struct wal_segment *segment; /* NULL: no job is out */
	struct wal_group *group;
	struct wal_run run; /* as it was when the job began */

	struct buf octets;
	struct wal_entry *entries;
	enum err err;
	struct wal_op op;
};

/* On the loop: begins a job if the oldest file is held up. */
void wal_copy_kick(struct wal *wal);

/* Has the run moved or gone since the job began? */
bool wal_copy_is_stale(const struct wal_copy *copy);
void wal_copy_fini(struct wal_copy *copy);

/* ---- wal.c ---- */

enum wal_op_kind {
	WAL_OP_APPEND,
	WAL_OP_TERM,
	WAL_OP_VOTE,
	WAL_OP_TRUNCATE,
	WAL_OP_MARKER,
	WAL_OP_DROP,
	WAL_OP_COPY,
};

struct wal {
	struct wal_place place;
	struct executor *loop;
	struct executor *writer;
	struct executor *pool;
	struct timers *timers;
	struct random *random;
	uint64_t segment_size;
	uint64_t keep_bytes;
	uint64_t min_free;
	wal_fail *fail;
	void *fail_arg;
	struct wal_witness witness;

	uint64_t log_id;
	struct wal_group **groups; /* by id */
	size_t group_count;
	size_t group_cap;

	struct list kept; /* released files, oldest first */
	uint64_t kept_bytes;
	_Atomic unsigned holds;      /* see wal_hold; any executor */
	_Atomic uint64_t drop_below; /* files below may go despite a hold */
	struct list segments; /* needed ones, oldest first; `current` last */
	struct wal_segment *current;
	struct wal_segment *next; /* made ready, or NULL */

	uint64_t at;      /* where the next batch begins */
	uint64_t durable; /* everything below is */

	struct list queue; /* ops that are in no batch yet */
	unsigned formed;   /* entries of the first one that are in batches */
	struct wal_batch batch;
	bool writing;
	bool kicked;
	unsigned gathers_left; /* batches */
	struct task kick_task;
	struct timer idle;

	/* the job of making files ready and removing old ones: on the pool
	 * while `file_busy` */
	struct task file_task;
	bool file_busy;
	struct wal_make make; /* head.size 0: no file is wanted */
	struct list drop;     /* files to be removed */
	int made_fd;
	enum err made_err;
	bool ballast_gone;
	bool ballast_unsure; /* the disk was full: it may have been deleted */
	uint64_t free_space;

	bool space_due; /* free space is to be looked at */
	bool full;
	bool reserve_spent; /* see wal_has_reserve */
	bool is_short;      /* see wal_is_short */
	bool cramped;       /* see wal_is_cramped */
	bool has_spare;     /* the scan has set a file aside for the next one */
	bool next_failed;   /* there was no space for the next file */
	bool next_wanted;   /* a batch waits for it */
	_Atomic bool starved; /* both */
	_Atomic bool denied;  /* see wal_set_denied */
	uint64_t keep_limit;  /* `keep_bytes`, as far as the disk allows */
	struct timer space;

	struct wal_copy copy;
	uint64_t wipe_below; /* files before it are to go; 0: no wipe */

	bool failed;
	bool stopping;
	wal_stopped *stopped;
	void *stopped_arg;
	struct wal_stats stats;
};

/* The group, made if absent. */
struct wal_group *wal_find_group(struct wal *wal, uint32_t id);

void wal_queue_op(struct wal_group *group, struct wal_op *op, int kind,
		  wal_done *done);

/* Runs `stopped` if it is due. */
void wal_maybe_stopped(struct wal *wal);

/* ---- wal_form.c ---- */

void wal_form_init(struct wal *wal);

/* Something was queued, or a file became ready. */
void wal_kick(struct wal *wal);

/* Writes an empty batch, unless another one is out or about to be. */
void wal_form_mark(struct wal *wal);

/* ---- wal_space.c ---- */

void wal_space_init(struct wal *wal);

/* After the scan; blocks. */
void wal_space_start(struct wal *wal);

/* No batch is out: makes the next file ready, removes old ones. */
void wal_space_kick(struct wal *wal);

/* A batch that opened a file is durable: older files may be released. */
void wal_space_switched(struct wal *wal);

/* No group needs a record before this lsn. */
uint64_t wal_needed(const struct wal *wal);

/* The next file is needed and not ready. */
void wal_space_missing(struct wal *wal);

/* ---- wal_wipe.c: all are false without a wipe ---- */

bool wal_wipe_wants_switch(const struct wal *wal);
bool wal_wipe_wants_copies(const struct wal *wal);
bool wal_wipe_wants_drop(const struct wal *wal); /* of the oldest kept file */

#endif

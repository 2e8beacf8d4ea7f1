/*
 * Inside of the body store: shared by body_*.c only, also in upgrade/bodies.
 *
 *   body_store.c    opening, closing, what all parts share
 *   body_scan.c     at the start: segments that the index does not know
 *   body_upload.c   one upload, up to the queue of the writer
 *   body_writer.c   group commit: appends, answers, "have it"
 *   body_put.c      the write-behind buffer of bodies from the log
 *   body_reader.c   checked reading
 *   cold/           read-ahead; putting a mailbox's bodies side by side
 *   body_indexer.c  what is pending goes to the index; checkpoints
 *   body_sweep.c    who is dead; body_compact.c: room back to the disk
 *   body_wipe.c     compacting every segment that has dead bytes
 *   body_verify.c   reading everything
 *   body_damage.c   what cannot be read; body_survey.c: lost files
 *   segments/       subdirectories; sorting records for a new index
 */
#ifndef STORE_BODY_IMPL_H
#define STORE_BODY_IMPL_H

#include <stdatomic.h>

#include "base/panic.h"
#include "store/bodies/body.h"
#include "store/bodies/body_cache.h"
#include "store/bodies/body_codec.h"
#include "store/bodies/body_damage.h"
#include "store/bodies/body_files.h"
#include "store/bodies/cold/body_hints.h"
#include "store/bodies/body_index.h"
#include "store/bodies/body_pending.h"
#include "store/bodies/body_segment.h"
#include "store/bodies/fan_out.h"
#include "store/serial.h"

/* A batch begins here: no block with acknowledged octets is written again. */
#define BODY_BATCH_ALIGN 4096

#define BODY_BATCH_MAX (4u * 1024 * 1024) /* octets of one group commit */
/* Rows that are worth an index transaction: it costs as much for one. */
#define BODY_INDEX_BATCH 256

#define BODY_BATCH_COUNT 512 /* requests of one group commit */

/* Of the index, by one process: each leaves a map open. */
#define BODY_REBUILDS_MAX 16

#define BODY_KEPT_STAMPS 4096

/* The shared segment that is being written. */
struct body_current {
	bool open;
	int fd;
	uint64_t segment;
	uint64_t size; /* preallocated */
	uint64_t end;  /* of what is durable */
	bool prepared; /* the next one was asked for */
	bool has_old;  /* it has records that are to be converted */
};

/* Where the next batch of a segment begins. */
static inline uint64_t body_batch_start(const struct body_current *current)
{
	return (current->end + BODY_BATCH_ALIGN - 1) / BODY_BATCH_ALIGN *
	       BODY_BATCH_ALIGN;
}

/* The write-behind buffer. */
struct body_puts {
	/* Held by a flush, and to forget a body. Before the store's lock. */
	pthread_mutex_t flush_lock;
	atomic_uint flush_waiters; /* for that lock */
	bool flush_is_urgent;      /* its caller waits for the result */
	struct body_current segment;

	/* Under the store's lock. */
	struct tree bodies;
	struct list waiting; /* oldest first */
	struct list written; /* but their transactions may be open */
	size_t count;        /* of `waiting` */
	uint64_t memory;     /* of `waiting` */
	uint64_t flush_at;   /* the memory that starts a flush */
	uint64_t new_bodies; /* waiting, and not stored otherwise */
	uint64_t new_bytes;
	uint64_t new_raw; /* their bytes before compression */
	uint64_t *tokens; /* of open transactions */
	size_t token_count;
	size_t token_cap;
	uint64_t last_token;
	uint64_t kept[BODY_KEPT_STAMPS]; /* last_token at body_keep, by hash */
	bool posted;
	struct task task;
};

#define BODY_SOURCES_MAX 64

/* The segments that one round of compaction empties. */
struct body_sources {
	uint64_t segments[BODY_SOURCES_MAX];
	uint64_t octets[BODY_SOURCES_MAX];
	uint64_t cut; /* not 0: the only source stays, with this length */
	unsigned count;
};

/* The comparison of the leaf directories with the index; body_damage_probe's.
 */
struct body_census {
	atomic_bool pending; /* see body_census_is_pending */
	uint64_t leaf;       /* the next one */
	uint64_t credit;     /* paces the later passes */
	bool found_unknown;  /* a file that the index lacks */
};

struct body_store {
	char *path;
	char *index_path;
	struct disk *disk;
	struct disk *client_disk;
	unsigned upload_files_max;
	struct executor *writer;
	struct executor *pool;
	uint64_t segment_size;
	uint64_t min_free;
	struct store_env *_Atomic index; /* replaced on the serial executor */
	struct store_env_options index_options;
	struct serial serial; /* index transactions: one after another */
	struct body_files files;
	struct body_codecs codecs;
	struct body_cache *cache;
	_Atomic uint64_t cache_epoch;
	struct body_hints *hints;               /* NULL without files.advice */
	struct body_fallback *_Atomic fallback; /* or NULL */
	struct body_heads *_Atomic heads;       /* or NULL */
	struct body_puts puts;
	struct body_totals totals_at_open;
	uint64_t probe_next;          /* segment; body_damage_probe's */
	bool probed_all;              /* it has seen every file once */
	_Atomic uint64_t probe_found; /* a changed segment plus 1; 0: none */
	struct body_census census;
	struct fan_out fan_out;

	/* The serial executor's own. */
	struct store_env *old_indexes[BODY_REBUILDS_MAX];
	unsigned old_index_count;
	bool compacting;
	struct body_compact *next_compact; /* the first that waits for it */
	struct body_sources unremoved; /* empty, but the checkpoint failed */

	/* Any thread. */
	_Atomic int failed; /* enum err: ERR_IO: nothing is written */
	void (*fail)(void *arg);
	void *fail_arg;
	void (*check_volume)(const void *arg);
	const void *volume_arg;
	atomic_uint upload_files; /* kept open between flights */
	atomic_bool parked;
	atomic_bool packs;  /* packed records and frames are written */
	atomic_bool splits; /* so is BODY_CODEC_SPLIT */
	atomic_bool caught_up;
	atomic_bool index_bad;
	atomic_bool index_absent; /* it is empty until its rebuild has ended */
	atomic_uint rebuilt_percent;
	_Atomic uint64_t sealed_below; /* segments that a rebuild scans */
	atomic_bool had_gaps;
	atomic_bool has_strays; /* files that only a start adds to the index */
	_Atomic uint64_t next_segment;
	_Atomic uint64_t appended;
	_Atomic uint64_t fsyncs;
	_Atomic uint64_t io_errors;
	_Atomic uint64_t full_errors;
	_Atomic uint64_t space_wanted; /* free bytes that end "full"; 0: not */
	_Atomic bool space_doubted;    /* see body_store_doubt_space */
	_Atomic bool space_denied;     /* see body_store_is_denied */
	char *reserve;                 /* see body_options */
	_Atomic bool reserve_whole;
	_Atomic bool reserve_filling;

	/* The writer's own. */
	struct body_current current;
	struct buf batch;
	bool batch_packs;
	struct body_item *items; /* BODY_BATCH_COUNT */
	struct task writer_task;
	struct task index_task;

	/*
	 * The lock: readers on all threads look into what is pending, and
	 * uploads end on all loops.
	 */
	pthread_mutex_t lock;
	pthread_cond_t quiet;
	unsigned background;          /* tasks of our own under way */
	struct list writes;           /* body_write.link */
	struct list haves;            /* body_have.link */
	bool writer_posted;           /* writer_task is */
	bool index_posted;            /* index_task is */
	enum err index_err;           /* of the last try */
	size_t index_at;              /* pending rows that wake the indexer */
	struct body_pending fresh;    /* grows */
	struct body_pending indexing; /* being indexed */
	struct body_totals totals;    /* of the index */
	uint64_t damaged;             /* bodies found so */
	struct sha256 damaged_hash;   /* the last of them */
	struct body_place damaged_place;
	struct tree gaps;
	struct body_damage news;
	uint64_t suspect_segment;  /* of the last read that failed */
	struct body_current spare; /* the next shared segment */
	bool preparing;
	uint64_t convert_next;   /* segment; UINT64_MAX: all were tried */
	struct list checkpoints; /* body_checkpoint.task.link: wait */
	bool checkpointing;
	struct body_checkpoint *checkpoint; /* under way */
	struct task checkpoint_task;
	struct body_checkpoint own_checkpoint; /* the serial executor's */
	bool own_checkpointing;
};

static inline bool body_packs(struct body_store *store)
{
	return atomic_load(&store->packs);
}

/* The codec for a new large body. */
static inline uint8_t body_stream_codec(struct body_store *store)
{
	if (atomic_load(&store->splits))
		return BODY_CODEC_SPLIT;
	return body_packs(store) ? BODY_CODEC_FRAMES : BODY_CODEC_NONE;
}

/* ---- body_store.c ---- */

/* A task of the store's own begins and ends: close waits for all. */
void body_background_begin(struct body_store *store);
void body_background_end(struct body_store *store);

/*
 * Counts the error; ERR_IO sticks, damage of the index parks. Gives it back,
 * but ERR_UNAVAILABLE for a file that is absent or in the way.
 */
enum err body_store_error(struct body_store *store, enum err err);

/* A file below an empty mount point would be hidden by the next mount. */
void body_store_check_volume(struct body_store *store);

/* Removes the file that has the next start rebuild the index. */
must_use enum err body_store_unmark_index(struct body_store *store);

/* ERR_NONE, or why nothing can be written. */
enum err body_store_refusal(struct body_store *store);

/*
 * Where the body is: pending, else by the index. ERR_MISSING_BODY also if it
 * was found damaged. Any thread that may block.
 */
must_use enum err body_locate(struct body_store *store,
			      const struct sha256 *hash,
			      struct body_place *place_r);

/* Makes a shared segment with `size` bytes allocated, its name durable. */
must_use enum err body_current_new(struct body_store *store, uint64_t size,
				   struct body_current *current_r);

/* Closes the file; `trim` gives back what was preallocated. */
void body_current_close(struct body_store *store, struct body_current *current,
			bool trim);

/* Removes a segment's file; what cannot be removed is found again at start. */
void body_segment_remove(struct body_store *store, uint64_t segment);

/* Before a close: waits for all tasks, then writes and indexes everything. */
must_use enum err body_store_settle(struct body_store *store);

/* ---- body_damage.c: any thread ---- */

#define BODY_READ_TRIES 3 /* before an I/O error counts as damage */
#define BODY_SEGMENT_WHOLE UINT64_MAX

void body_gaps_init(struct body_store *store);

/* Forgets the unreadable records, and with `tails` the short files too. */
void body_gaps_clear(struct body_store *store, bool tails);

/* The file size at which a record can be read: its padding is not needed. */
uint64_t body_place_end(const struct body_place *place);

/* The record cannot be read. */
void body_gaps_add(struct body_store *store, const struct sha256 *hash,
		   const struct body_place *place);
bool body_gaps_cover(struct body_store *store, const struct body_place *place);

/* Bytes that are left of a segment's file, or BODY_SEGMENT_WHOLE. */
uint64_t body_gaps_size(struct body_store *store, uint64_t segment);
void body_gaps_set_size(struct body_store *store, uint64_t segment,
			uint64_t size);

/* Adds a failed read to the news. */
void body_suspect(struct body_store *store, const struct sha256 *hash,
		  const struct body_place *place);

/* ---- body_space.c: blocking, any thread ---- */

/* Free bytes on the disk; UINT64_MAX if unknown. */
uint64_t body_space_free(struct body_store *store);

/* Free bytes above min_free. */
uint64_t body_space_room(struct body_store *store);

/* A body was refused because `size` bytes above min_free were not free. */
void body_space_refused(struct body_store *store, uint64_t size);

/* Is the disk full, or close enough that any dead body is worth reclaiming? */
bool body_space_is_short(struct body_store *store);

/* Replaces what was used of the reserve, as far as there is room. */
void body_reserve_fill(struct body_store *store);

/* Frees a file of the upper half of the reserve. False: there is none. */
bool body_reserve_release(struct body_store *store);

/* Like body_current_new, with a file of the reserve. */
must_use enum err body_reserve_segment(struct body_store *store,
				       struct body_current *current_r);

/* ---- body_scan.c ---- */

/*
 * Brings the index up to what the segments say; sets next_segment. With
 * `may_defer` it sets index_absent instead of reading a whole large store.
 */
must_use enum err body_scan(struct body_store *store, bool may_defer);

/*
 * Fills a new index from the segments below sealed_below, and changes no file:
 * some may belong to uploads. ERR_CANCELLED: `*stop` was set.
 */
must_use enum err body_scan_sealed(struct body_store *store,
				   struct store_env *index,
				   const atomic_bool *stop);

/* Removes the file of an upload, unless that scan may have indexed it. */
void body_upload_file_remove(struct body_store *store, uint64_t segment);

/* ---- body_upload.c ---- */

/* What is known of an upload that has come to its end. */
struct body_upload;
struct slice body_upload_octets(const struct body_upload *upload);

/* The upload has a segment of its own, durable: its record. NULL: it is small.
 */
const struct body_record *body_upload_record(const struct body_upload *upload);

/* The store has the body, but cannot read it. A large one was read earlier. */
bool body_upload_replaces(const struct body_upload *upload);

/* Size of that segment. */
uint64_t body_upload_size(const struct body_upload *upload);

/* Ends it: `done` runs on its home. Its segment stays. */
void body_upload_answer(struct body_upload *upload, enum err err);

/* ---- body_writer.c ---- */

/* Lets the writer run if something waits for it. Under the lock. */
void body_writer_wake(struct body_store *store);

/* Room for the requests of one batch. */
struct body_item *body_items_new(void);

/*
 * On the writer, under the flush lock: closes the open segment that stores this
 * body, if any, so that it can be compacted.
 */
void body_writer_release(struct body_store *store, const struct sha256 *hash);

/* On the writer: closes its segment if that has records to be converted. */
void body_writer_release_old(struct body_store *store);

/* On the writer: closes all segments that are open for writing. */
void body_writer_release_all(struct body_store *store);

/* On the writer: closes its segment. */
void body_writer_seal(struct body_store *store);

/* Group commit: on the writer's executor. */
task_run body_writer_run;

/* ---- body_put.c ---- */

/* An empty buffer; what still waits at the end is discarded. */
void body_puts_init(struct body_puts *puts);
void body_puts_fini(struct body_puts *puts);

/* Waits for a flush that is under way, and keeps others from starting. */
void body_flush_lock(struct body_store *store);
void body_flush_unlock(struct body_store *store);

/* Closes the buffer's segment. Under the flush lock. */
void body_puts_seal(struct body_store *store);

/* A row for this body may be about to be committed. Under the flush lock. */
bool body_puts_protect(struct body_store *store, const struct sha256 *hash);

/* body_keep was called since that returned false. Under the store's lock. */
bool body_puts_was_kept(struct body_store *store, const struct sha256 *hash);

/*
 * False: the body is not in the buffer. Ask here before body_locate, because a
 * body moves from the one to the other. All pieces are of one body.
 */
bool body_puts_length(struct body_store *store, const struct sha256 *hash,
		      uint64_t *length_r);
bool body_puts_read(struct body_store *store, struct body_piece *pieces,
		    size_t count);

/* ---- body_indexer.c ---- */

/* Lets the indexer run if that is worth it. Under the lock. */
void body_indexer_wake(struct body_store *store);

/* Indexes all that is pending now; on the serial executor or at close. */
must_use enum err body_index_flush(struct body_store *store);

/* ---- body_reader.c ---- */

/* The index has the body, and reading it fails: a new copy is no duplicate. */
bool body_is_unreadable(struct body_store *store, const struct sha256 *hash);

/* Tells the writer that the body at this place is not what its name says. */
void body_report_damage(struct body_store *store, const struct sha256 *hash,
			const struct body_place *place);

/* ---- body_compact.c ---- */

struct body_compact;

typedef void body_compact_done(void *arg, enum err err, uint64_t octets);

enum body_compact_goal {
	BODY_COMPACT_THIN, /* gives the room of thin segments back */
	BODY_COMPACT_OLD,  /* one step of the conversion */
	BODY_COMPACT_FED,  /* one round with the caller's bodies */
	BODY_COMPACT_WIPE, /* one round with segments that have dead bytes */
};

/*
 * Writes a compressed copy of a large body to a new, durable segment.
 * ERR_MISSING_BODY: the body cannot be read. ERR_FULL, ERR_IO.
 */
typedef enum err body_compact_rewrite(struct body_store *store,
				      const struct body_record *old,
				      struct body_place *place_r);

/* On the serial executor, like `done`. Compactions run in turn. */
void body_compact_old(struct body_store *store, body_compact_rewrite *rewrite,
		      body_compact_done *done, void *arg);

/* The listed segments, in ascending order, and all from `from` on. */
struct body_compact_scope {
	const uint64_t *segments; /* borrowed until `done` */
	size_t count;
	uint64_t from;
};

/* BODY_COMPACT_THIN within the scope, or everywhere if space is short. */
void body_compact_within(struct body_store *store,
			 const struct body_compact_scope *scope,
			 body_compact_done *done, void *arg);

struct body_wipe;

/* Advances the wipe, which is the argument of `done`. */
void body_compact_wipe(struct body_store *store, struct body_wipe *wipe,
		       body_compact_done *done);

/* On the pool: adds the next few bodies. */
typedef enum err body_compact_feed(void *arg, struct body_compact *compact,
				   bool *more_r);

/* Moves the bodies that `feed` adds to one new segment, in that order. */
void body_compact_fed(struct body_store *store, body_compact_feed *feed,
		      body_compact_done *done, void *arg);

/* `from` is a packed record, and `frame` its checked data. */
must_use enum err body_compact_add(struct body_compact *compact,
				   const struct sha256 *hash,
				   const struct body_place *from,
				   struct slice frame);

#endif

/*
 * Compaction: what lives in thin segments moves, and their files go (F8).
 *
 *   CHOOSE -> COPY ... -> CHOOSE ... -> SYNC -> MOVE -> CHECKPOINT -> REMOVE
 *      ^                                                                |
 *      '----------------------------------------------------------------'
 *
 * The happy path of a round: several thin segments are copied into one new one,
 * it is made durable, one transaction points the index to it, and when a
 * checkpoint has made that durable, the old files are removed. Holds that only
 * an old segment tells of move as well, since the segments are the truth.
 *
 * Copies are compressed. The conversion of old data is the same work with other
 * sources: those that have uncompressed records.
 *
 * A wipe takes every segment that has dead bytes, one round at a time.
 *
 * A fed round has no sources: FEED ... takes the place of CHOOSE and COPY.
 *
 * When disk space is short, nearly every segment with dead bodies counts as
 * thin, and a round takes only as much as the free space can hold. Segments
 * without live bodies go first. If nothing is free, the target is a file of the
 * reserve. A segment that is too large for a round is moved from its end, and
 * truncated after each round.
 *
 * Failures: until the removal both copies are there. No sweep finds a file that
 * the index does not list, so a round that fails before MOVE removes what it
 * has written. If the CHECKPOINT fails, the next compaction begins with it. A
 * record that is not whole is not copied; its segment then stays.
 */
#include "base/array.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"
#include "store/bodies/body_packed.h"
#include "store/bodies/body_stream.h"
#include "store/bodies/body_wipe.h"
#include "store/reserve.h"

#define MOVES_MAX 65536       /* bodies of one round: some MiB */
#define CHOOSE_SLICE 4096     /* segment rows of one step */
#define COPY_SLICE 64         /* records of one step */
#define OUT_MAX (1024 * 1024) /* octets collected before they are written */

/* When space is short: the part of a segment that must be dead, 1/n. */
#define SHORT_DEAD_SHARE 32

/* More than any record of a shared segment. */
#define RECORD_MAX ((uint64_t)2 * BODY_CHUNK)

/* The least room with which the end of a segment is moved. */
#define TAIL_ROOM_MIN (2 * RECORD_MAX)

struct move {
	struct sha256 hash;
	struct body_place from;
	struct body_place to;
};

struct body_compact {
	struct body_store *store;
	enum body_compact_goal goal;
	struct body_compact_scope scope;
	body_compact_rewrite *rewrite;
	body_compact_feed *feed;     /* NULL once it has ended */
	struct body_wipe *wipe;      /* of BODY_COMPACT_WIPE */
	struct body_compact *behind; /* waits for this one, which waits too */
	body_compact_done *done;
	void *arg;
	uint64_t taken;  /* live bytes of all sources so far */
	uint64_t octets; /* of the sources that were removed */
	uint64_t copied; /* bytes of the targets that replace them */
	enum err err;
	uint64_t next;    /* segment to look at */
	uint64_t end;     /* what this compaction has made is not looked at */
	bool searching;   /* CHOOSE goes on in another step */
	bool only_dead;   /* the first pass on a full disk: nothing is copied */
	bool cramped;     /* a round has found less space than was reported */
	bool passed_over; /* a thin segment, for lack of space */

	/* This round. */
	struct body_sources sources;
	bool indexed;    /* MOVE is done */
	bool is_short;   /* of disk space, when the round began */
	bool on_reserve; /* the target is a file of the reserve */
	uint64_t room;   /* then: live bytes that it can still take */
	struct body_current target;
	struct buf out; /* goes to target.end */
	bool fenced;    /* the target has packed records */
	struct move *moves;
	size_t move_count;
	size_t move_cap;

	/* This segment. */
	struct body_file *file;
	struct body_walk walk;
	struct body_record stream; /* to be converted, if `has_stream` */
	bool has_stream;

	struct body_checkpoint checkpoint;
	struct task task;
};

static void compact_serial(struct body_compact *compact, task_run *step)
{
	task_post(&compact->store->serial.executor, &compact->task, step);
}

/* ---- the end ---- */

static void round_clear(struct body_compact *compact)
{
	buf_fini(&compact->out);
	mem_free(compact->moves);
	compact->moves = NULL;
	compact->move_count = 0;
	compact->move_cap = 0;
	compact->sources.count = 0;
	compact->fenced = false;
	compact->sources.cut = 0;
	compact->indexed = false;
}

/* Removes the files of a round that the index will never list. */
static void round_undo(struct body_compact *compact)
{
	struct body_store *store = compact->store;

	for (size_t i = 0; i < compact->move_count; i++)
		if (body_codec_has_frames(compact->moves[i].to.codec))
			body_segment_remove(store,
					    compact->moves[i].to.segment);
	if (compact->target.open)
		body_segment_remove(store, compact->target.segment);
}

static void compact_begin(struct body_compact *compact);

static void compact_end(struct body_compact *compact, enum err err)
{
	struct body_store *store = compact->store;
	struct body_compact *next = store->next_compact;
	body_compact_done *done = compact->done;
	void *arg = compact->arg;
	uint64_t octets = compact->octets > compact->copied
				  ? compact->octets - compact->copied
				  : 0;

	/* After ERR_IO it is unknown what the index says; a start finds out. */
	if (compact->indexed)
		store->unremoved = compact->sources;
	else if (err != ERR_IO)
		round_undo(compact);
	body_current_close(store, &compact->target, compact->indexed);
	/* A sweep lets the conversion retry what it has passed over. */
	mutex_lock(&store->lock);
	store->convert_next =
		compact->goal == BODY_COMPACT_OLD ? compact->next : 0;
	mutex_unlock(&store->lock);
	if (compact->wipe)
		compact->wipe->next = compact->next;
	round_clear(compact);
	mem_free(compact);
	store->compacting = false;
	store->next_compact = next ? next->behind : NULL;
	if (next)
		compact_begin(next);
	done(arg, err, octets);
}

static void choose_run(struct task *task);

/* A quota or another program may leave less space than a round has counted on.
 */
static void compact_fail(struct body_compact *compact, enum err err)
{
	if (err == ERR_FULL && compact->is_short && !compact->cramped &&
	    compact->goal == BODY_COMPACT_THIN && compact->store->reserve) {
		round_undo(compact);
		body_current_close(compact->store, &compact->target, false);
		body_reserve_fill(compact->store);
		compact->target = (struct body_current){ 0 };
		round_clear(compact);
		compact->cramped = true;
		compact->err = ERR_NONE;
		compact->next = 0;
		compact_serial(compact, choose_run);
		return;
	}
	compact_end(compact, body_store_error(compact->store, err));
}

/* ---- which segment ---- */

/* A segment keeps its dead bytes. */
static void note_shortfall(struct body_compact *compact, enum err why)
{
	if (compact->wipe && !compact->wipe->shortfall)
		compact->wipe->shortfall = why;
}

/* More than half of it is of no use to anybody; less if space is short. */
static bool is_thin(const struct body_compact *compact,
		    const struct body_segment_row *row)
{
	if (!row->closed || row->live >= row->end)
		return false;
	if (!compact->is_short)
		return row->live * 2 < row->end;
	return row->end - row->live >= row->end / SHORT_DEAD_SHARE &&
	       row->end - row->live >= BODY_BATCH_ALIGN;
}

static bool is_source(const struct body_compact *compact,
		      const struct body_segment_row *row)
{
	if (compact->goal == BODY_COMPACT_THIN)
		return is_thin(compact, row) &&
		       (!compact->only_dead || row->live == 0);
	/* A target has one fence, and a stream nothing, besides its bodies. */
	if (compact->goal == BODY_COMPACT_WIPE)
		return row->closed && (row->live == 0 ||
				       row->end > row->live + BODY_HEADER_SIZE);
	return row->closed && row->live > row->packed;
}

/* A quarter of the free space stays for the log and the tables. */
static void round_begin(struct body_compact *compact)
{
	compact->is_short = body_space_is_short(compact->store);
	if (compact->is_short || compact->only_dead)
		compact->scope.from = 0;
	compact->room = compact->is_short
				? body_space_free(compact->store) / 4 * 3
				: UINT64_MAX;
	compact->on_reserve =
		compact->store->reserve && compact->goal == BODY_COMPACT_THIN &&
		(compact->cramped || compact->room < RESERVE_FILE_SIZE);
	if (compact->on_reserve) /* with slack for holds and padding */
		compact->room = RESERVE_FILE_SIZE - RECORD_MAX;
	/* The conversion and a wipe can wait, and never take the last space. */
	if (compact->goal != BODY_COMPACT_THIN)
		compact->room = body_space_room(compact->store) / 2;
}

static bool round_is_full(const struct body_compact *compact)
{
	uint64_t len = compact->target.end + compact->out.len;

	if (compact->goal == BODY_COMPACT_OLD &&
	    compact->taken >= TUNED(convert_step, BODY_CONVERT_STEP))
		return true;
	return compact->sources.count == BODY_SOURCES_MAX ||
	       compact->sources.cut != 0 || compact->move_count >= MOVES_MAX ||
	       len >= compact->store->segment_size / 2;
}

/* An empty round has room for the segment, or for its end. */
static bool fits_alone(struct body_compact *compact,
		       const struct body_segment_row *row)
{
	if (row->live <= compact->room)
		return true;
	note_shortfall(compact, ERR_FULL);
	if (compact->goal != BODY_COMPACT_THIN)
		return false;
	compact->passed_over |= compact->room < TAIL_ROOM_MIN;
	return compact->room >= TAIL_ROOM_MIN;
}

/* Moves to the first segment of the scope from compact->next on. */
static bool scope_seek(struct body_compact *compact,
		       struct store_cursor *cursor)
{
	struct body_compact_scope *scope = &compact->scope;
	uint64_t segment = scope->from;
	struct store_key key;

	while (scope->count > 0 && scope->segments[0] < compact->next) {
		scope->segments++;
		scope->count--;
	}
	if (scope->count > 0 && scope->segments[0] < segment)
		segment = scope->segments[0];
	if (segment < compact->next)
		segment = compact->next;
	body_index_segment_key(&key, segment);
	return store_cursor_seek(cursor, store_key_slice(&key));
}

/*
 * The next thin segment from compact->next on. One that does not fit even an
 * empty round is passed over.
 */
static bool source_find(struct body_compact *compact, struct store_txn *txn,
			uint64_t *segment_r, struct body_segment_row *row_r)
{
	struct store_cursor cursor;
	uint64_t left = TUNED(choose_slice, CHOOSE_SLICE);
	bool found = false;

	store_cursor_init(&cursor, txn, BODY_TABLE_SEGMENT);
	while (!found && !compact->searching && scope_seek(compact, &cursor) &&
	       body_index_segment_row(&cursor, segment_r, row_r) &&
	       *segment_r < compact->end) {
		found = is_source(compact, row_r) &&
			(compact->sources.count > 0 ||
			 fits_alone(compact, row_r));
		compact->next = found ? *segment_r : *segment_r + 1;
		compact->searching = !found && --left == 0;
	}
	store_cursor_fini(&cursor);
	if (!found && !compact->searching)
		compact->next = UINT64_MAX;
	return found &&
	       (row_r->live <= compact->room || compact->sources.count == 0);
}

static enum err source_open(struct body_compact *compact, uint64_t segment,
			    uint64_t octets)
{
	struct body_store *store = compact->store;
	uint64_t cut = compact->sources.cut;
	enum err err = body_files_get(&store->files, segment, &compact->file);

	compact->next = segment + 1;
	if (err != ERR_NONE)
		return err;
	err = body_walk_init(&compact->walk, store->disk, compact->file->fd,
			     segment, cut ? cut - RECORD_MAX : 0);
	if (err != ERR_NONE) {
		body_files_put(&store->files, compact->file);
		return err;
	}
	/* The file of a segment that was just closed may be getting shorter. */
	if (compact->wipe && compact->walk.size > octets)
		compact->walk.size = octets;
	compact->sources.octets[compact->sources.count] = octets - cut;
	compact->sources.segments[compact->sources.count++] = segment;
	return ERR_NONE;
}

/* It stays, with what was not copied yet; a repair finds what is damaged. */
static void source_unreadable(struct body_compact *compact, uint64_t segment)
{
	struct body_store *store = compact->store;

	atomic_fetch_add(&store->io_errors, 1);
	note_shortfall(compact, ERR_CORRUPT);
	LOG_WARN("%s: cannot read segment %llu; it is not compacted",
		 store->path, (unsigned long long)segment);
}

static void source_close(struct body_compact *compact)
{
	body_walk_fini(&compact->walk);
	body_files_put(&compact->store->files, compact->file);
	compact->file = NULL;
}

/* ---- copying ---- */

static enum err out_write(struct body_compact *compact)
{
	struct disk *disk = compact->store->disk;
	struct slice octets = buf_slice(&compact->out);
	enum err err;

	if (octets.len == 0)
		return ERR_NONE;
	err = disk->write(disk, compact->target.fd, compact->target.end,
			  &octets, 1);
	compact->target.end += octets.len;
	buf_clear(&compact->out);
	return err;
}

static void target_add_packed(struct body_compact *compact,
			      struct body_record *record, struct slice octets)
{
	struct body_codec *codec = body_codecs_take(&compact->store->codecs);
	struct buf *out = &compact->out;

	if (!compact->fenced)
		body_fence_encode(record->segment, record->offset, out);
	compact->fenced = true;
	if (record->codec == BODY_CODEC_NONE)
		octets = body_frame_encode(codec, octets);
	record->offset = compact->target.end + out->len;
	body_packed_encode(record, octets, out);
	body_codecs_give(&compact->store->codecs, &codec);
}

/* It grows as it is written: after a crash, nothing would trim it. */
static enum err target_open(struct body_compact *compact)
{
	struct body_store *store = compact->store;
	enum err err = ERR_FULL;

	if (compact->on_reserve)
		err = body_reserve_segment(store, &compact->target);
	if (err == ERR_FULL)
		err = body_current_new(store, BODY_BATCH_ALIGN,
				       &compact->target);
	/* The disk may lack only an inode. */
	if (err == ERR_FULL && compact->goal == BODY_COMPACT_THIN)
		err = body_reserve_segment(store, &compact->target);
	return err;
}

static enum err target_add(struct body_compact *compact,
			   struct body_record *record, struct slice octets)
{
	struct body_current *target = &compact->target;
	enum err err = ERR_NONE;

	if (!target->open)
		err = target_open(compact);
	if (err != ERR_NONE)
		return err;
	record->segment = target->segment;
	record->offset = target->end + compact->out.len;
	if (record->codec != BODY_CODEC_NONE)
		body_store_allow_packing(compact->store);
	if (body_packs(compact->store))
		target_add_packed(compact, record, octets);
	else
		body_record_encode(record, octets, &compact->out);
	return compact->out.len < OUT_MAX ? ERR_NONE : out_write(compact);
}

static void move_add(struct body_compact *compact, const struct sha256 *hash,
		     const struct body_place *from, const struct body_place *to)
{
	ARRAY_RESERVE(compact->moves, compact->move_cap,
		      compact->move_count + 1);
	compact->moves[compact->move_count++] =
		(struct move){ *hash, *from, *to };
}

/* The index points to this very record. */
static bool is_live(struct store_txn *txn, const struct body_record *record)
{
	struct body_place here = body_place_of(record);
	struct body_place place;

	return record->kind != BODY_KIND_HOLD &&
	       body_index_find(txn, &record->hash, &place) &&
	       body_place_eq(&place, &here) && !place.damaged;
}

/*
 * A body that lives takes its hold along, if that still stands; of one that
 * does not, and of a HOLD, the hold alone goes on.
 */
static enum err record_copy(struct body_compact *compact, struct store_txn *txn,
			    const struct body_record *record,
			    struct slice octets)
{
	struct body_place from = body_place_of(record);
	struct body_record copy = *record;
	struct body_place to;
	bool live = is_live(txn, record);
	bool held = !body_hold_is_none(&record->hold) &&
		    body_index_has_hold(txn, &record->hash, &record->hold);
	enum err err;

	if (!live && !held)
		return ERR_NONE;
	if (!held)
		copy.hold = (struct body_hold){ 0 };
	if (!live) {
		copy.kind = BODY_KIND_HOLD;
		return target_add(compact, &copy, SLICE_NONE);
	}
	if (copy.kind == BODY_KIND_STREAM) {
		/* It fills its segment, which is never thin. */
		MUST(compact->goal == BODY_COMPACT_OLD);
		compact->stream = copy;
		compact->has_stream = true;
		return ERR_NONE;
	}
	err = target_add(compact, &copy, octets);
	to = body_place_of(&copy);
	move_add(compact, &record->hash, &from, &to);
	return err;
}

static enum err copy_slice(struct body_compact *compact, bool *more_r)
{
	struct store_txn *txn;
	enum err err = store_read_begin(compact->store->index, &txn);

	*more_r = true;
	if (err != ERR_NONE)
		return err;
	for (unsigned i = 0; i < COPY_SLICE && *more_r && !err; i++) {
		struct body_record record;
		struct slice octets;

		err = body_walk_next(&compact->walk, &record, &octets);
		if (err == ERR_NONE) {
			if (compact->walk.end > compact->sources.cut)
				err = record_copy(compact, txn, &record,
						  octets);
			continue;
		}
		if (err == ERR_IO)
			source_unreadable(
				compact,
				compact->sources
					.segments[--compact->sources.count]);
		if (err == ERR_IO || err == ERR_END)
			err = ERR_NONE;
		*more_r = false;
	}
	if (err == ERR_NONE)
		err = store_txn_error(txn);
	store_end(&txn);
	return err;
}

/* On the pool: the indexer does not wait for a large body. */
static void stream_run(struct task *task)
{
	struct body_compact *compact =
		container_of(task, struct body_compact, task);
	struct body_place from = body_place_of(&compact->stream);
	struct body_place to;
	enum err err = compact->rewrite(compact->store, &compact->stream, &to);

	compact->has_stream = false;
	if (err == ERR_NONE)
		move_add(compact, &compact->stream.hash, &from, &to);
	else if (err == ERR_IO)
		compact->err = err;
	else
		compact->sources.count--; /* it stays, with its hold */
	compact_serial(compact, choose_run);
}

static void copy_run(struct task *task)
{
	struct body_compact *compact =
		container_of(task, struct body_compact, task);
	bool more;
	enum err err = copy_slice(compact, &more);

	if (err == ERR_NONE && more) {
		compact_serial(compact, copy_run);
		return;
	}
	source_close(compact);
	if (err == ERR_NONE && compact->has_stream)
		task_post(compact->store->pool, task, stream_run);
	else if (err == ERR_NONE)
		compact_serial(compact, choose_run);
	else
		compact_fail(compact, err);
}

/* ---- the end of a round ---- */

/* If it fails, the rest of the file is garbage that goes with the segment. */
static void source_truncate(struct body_compact *compact, uint64_t segment)
{
	struct body_store *store = compact->store;
	struct body_current file = { .segment = segment,
				     .end = compact->sources.cut };

	body_files_drain(&store->files, segment);
	file.open = body_segment_open(store->disk, store->path, segment,
				      DISK_WRITE, &file.fd) == ERR_NONE;
	body_current_close(store, &file, true);
	if (compact->next > segment)
		compact->next = segment;
}

static void wipe_round_end(struct task *task)
{
	compact_end(container_of(task, struct body_compact, task), ERR_NONE);
}

static void remove_run(struct task *task)
{
	struct body_compact *compact =
		container_of(task, struct body_compact, task);

	CRASH_POINT("compact_before_remove");
	for (unsigned i = 0; i < compact->sources.count; i++) {
		if (compact->sources.cut != 0)
			source_truncate(compact, compact->sources.segments[i]);
		else
			body_segment_remove(compact->store,
					    compact->sources.segments[i]);
		compact->octets += compact->sources.octets[i];
	}
	compact->copied += compact->target.end;
	body_current_close(compact->store, &compact->target, true);
	body_reserve_fill(compact->store);
	compact->target = (struct body_current){ 0 };
	round_clear(compact);
	compact_serial(compact, compact->wipe ? wipe_round_end : choose_run);
}

static void checkpointed(struct body_checkpoint *checkpoint)
{
	struct body_compact *compact = checkpoint->owner;

	if (checkpoint->err != ERR_NONE)
		compact_end(compact, checkpoint->err);
	else
		task_post(compact->store->pool, &compact->task, remove_run);
}

/* A body that was dropped or damaged meanwhile stays as the index has it. */
static void moves_index(struct body_compact *compact,
			struct body_index_write *write)
{
	for (size_t i = 0; i < compact->move_count; i++) {
		const struct move *move = &compact->moves[i];
		struct body_place place;

		if (body_index_find(write->txn, &move->hash, &place) &&
		    body_place_eq(&place, &move->from) && !place.damaged)
			body_index_put(write, &move->hash, &move->to);
		if (body_codec_has_frames(move->to.codec))
			body_index_note(write, move->to.segment,
					body_stream_size(move->to.stored),
					true);
	}
	if (compact->target.open)
		body_index_note(write, compact->target.segment,
				compact->target.end, true);
}

/* A source from which not all could be copied stays. */
static void sources_index(struct body_compact *compact,
			  struct body_index_write *write)
{
	unsigned kept = 0;

	if (compact->sources.cut != 0 && compact->sources.count > 0) {
		body_index_cut(write, compact->sources.segments[0],
			       compact->sources.cut);
		return;
	}
	for (unsigned i = 0; i < compact->sources.count; i++) {
		uint64_t segment = compact->sources.segments[i];

		if (body_index_live(write, segment) > 0) {
			PROBE("compact: a source stays");
			note_shortfall(compact, ERR_CORRUPT);
			continue;
		}
		body_index_drop_segment(write, segment);
		compact->sources.octets[kept] = compact->sources.octets[i];
		compact->sources.segments[kept++] = segment;
	}
	compact->sources.count = kept;
}

static enum err round_index(struct body_compact *compact)
{
	struct body_store *store = compact->store;
	struct body_index_write write;
	struct body_totals totals;
	enum err err = body_index_flush(store);

	if (err != ERR_NONE)
		return err;
	totals = store->totals;
	err = body_index_begin(store->index, &totals, &write);
	if (err != ERR_NONE)
		return body_store_error(store, err);
	moves_index(compact, &write);
	sources_index(compact, &write);
	CRASH_POINT("compact_before_commit");
	err = body_store_error(store, body_index_commit(&write, &totals));
	if (err != ERR_NONE)
		return err;
	mutex_lock(&store->lock);
	store->totals = totals;
	mutex_unlock(&store->lock);
	return ERR_NONE;
}

static void checkpoint_begin(struct body_compact *compact)
{
	struct body_checkpoint *checkpoint = &compact->checkpoint;

	compact->indexed = true;
	CRASH_POINT("compact_before_checkpoint");
	*checkpoint = (struct body_checkpoint){
		.home = &compact->store->serial.executor,
		.owner = compact,
	};
	body_store_checkpoint(compact->store, checkpoint, checkpointed);
}

static void move_run(struct task *task)
{
	struct body_compact *compact =
		container_of(task, struct body_compact, task);
	enum err err = round_index(compact);

	if (err == ERR_NONE)
		checkpoint_begin(compact);
	else
		compact_end(compact, err);
}

static void sync_run(struct task *task)
{
	struct body_compact *compact =
		container_of(task, struct body_compact, task);
	struct disk *disk = compact->store->disk;
	enum err err = ERR_NONE;

	if (compact->target.open)
		err = out_write(compact);
	CRASH_POINT("compact_before_sync");
	if (err == ERR_NONE && compact->target.open)
		err = disk->sync(disk, compact->target.fd);
	compact->err = err;
	compact_serial(compact, err == ERR_NONE ? move_run : choose_run);
}

/* ---- a fed round ---- */

enum err body_compact_add(struct body_compact *compact,
			  const struct sha256 *hash,
			  const struct body_place *from, struct slice frame)
{
	struct body_record copy = { .kind = BODY_KIND_BODY,
				    .codec = BODY_CODEC_PACKED,
				    .length = from->length,
				    .hash = *hash };
	enum err err = target_add(compact, &copy, frame);
	struct body_place to = body_place_of(&copy);

	move_add(compact, hash, from, &to);
	return err;
}

/* On the pool: the indexer does not wait for random reads. */
static void feed_run(struct task *task)
{
	struct body_compact *compact =
		container_of(task, struct body_compact, task);
	bool more = false;

	compact->err = compact->feed(compact->arg, compact, &more);
	if (!more)
		compact->feed = NULL;
	compact_serial(compact, choose_run);
}

static void fed_round_step(struct body_compact *compact)
{
	if (compact->err != ERR_NONE)
		compact_fail(compact, compact->err);
	else if (compact->feed)
		task_post(compact->store->pool, &compact->task, feed_run);
	else if (compact->target.open)
		task_post(compact->store->pool, &compact->task, sync_run);
	else
		compact_end(compact, ERR_NONE);
}

/* ---- choosing ---- */

static enum err look_for_source(struct body_compact *compact, bool *found_r,
				uint64_t *segment_r, uint64_t *octets_r)
{
	struct body_segment_row row;
	struct store_txn *txn;
	enum err err = store_read_begin(compact->store->index, &txn);

	*found_r = false;
	if (err != ERR_NONE)
		return err;
	if (compact->sources.count == 0) {
		compact->sources.cut = 0;
		round_begin(compact);
	}
	if (!round_is_full(compact))
		*found_r = source_find(compact, txn, segment_r, &row);
	if (*found_r && row.live > compact->room) {
		/* The record that spans the cut moves too. */
		compact->sources.cut = row.end - compact->room + RECORD_MAX;
		*octets_r = row.end;
	} else if (*found_r) {
		*octets_r = row.end;
		compact->room -= row.live;
		compact->taken += row.live;
	}
	err = store_txn_error(txn);
	store_end(&txn);
	return err;
}

static enum err choose(struct body_compact *compact, bool *found_r)
{
	uint64_t segment;
	uint64_t octets = 0;

	for (;;) {
		enum err err =
			look_for_source(compact, found_r, &segment, &octets);

		if (err != ERR_NONE || !*found_r)
			return err;
		err = source_open(compact, segment, octets);
		if (err != ERR_IO && err != ERR_NOTFOUND)
			return err;
		if (err == ERR_IO || compact->sources.cut != 0) {
			source_unreadable(compact, segment);
			continue;
		}
		/* The row of a lost file goes once nothing lives in it. */
		compact->sources.octets[compact->sources.count] = 0;
		compact->sources.segments[compact->sources.count++] = segment;
	}
}

static void choose_run(struct task *task)
{
	struct body_compact *compact =
		container_of(task, struct body_compact, task);
	enum err err = compact->err;
	bool found = false;

	if (compact->goal == BODY_COMPACT_FED) {
		fed_round_step(compact);
		return;
	}
	compact->searching = false;
	if (err == ERR_NONE)
		err = choose(compact, &found);
	if (err == ERR_NONE && compact->only_dead && !compact->searching &&
	    compact->sources.count == 0) {
		compact->only_dead = false;
		compact->next = 0;
		err = choose(compact, &found);
	}
	if (err != ERR_NONE)
		compact_fail(compact, err);
	else if (found)
		compact_serial(compact, copy_run);
	else if (compact->searching)
		compact_serial(compact, choose_run);
	else if (compact->sources.count > 0)
		task_post(compact->store->pool, task, sync_run);
	else
		compact_end(compact,
			    compact->passed_over ? ERR_FULL : ERR_NONE);
}

static void compact_begin(struct body_compact *compact)
{
	struct body_store *store = compact->store;

	store->compacting = true;
	if (compact->goal == BODY_COMPACT_OLD)
		compact->next = store->convert_next;
	else if (!compact->wipe)
		compact->only_dead = body_space_is_short(store);
	/*
	 * A new segment may be as thin as the old ones: one that has nothing
	 * but holds is. Moving those again and again would never end.
	 */
	compact->end = atomic_load(&store->next_segment);
	if (compact->wipe && compact->wipe->end == 0)
		compact->wipe->end = compact->end;
	else if (compact->wipe)
		compact->end = compact->wipe->end;
	compact->sources = store->unremoved;
	store->unremoved.count = 0;
	if (compact->sources.count > 0)
		checkpoint_begin(compact);
	else
		compact_serial(compact, choose_run);
}

static struct body_compact *compact_new(struct body_store *store,
					enum body_compact_goal goal,
					body_compact_done *done, void *arg)
{
	struct body_compact *compact = mem_zalloc(1, sizeof(*compact));

	compact->store = store;
	compact->goal = goal;
	compact->done = done;
	compact->arg = arg;
	return compact;
}

static void compact_submit(struct body_compact *compact)
{
	struct body_store *store = compact->store;
	struct body_compact **last = &store->next_compact;

	while (*last)
		last = &(*last)->behind;
	if (store->compacting)
		*last = compact;
	else
		compact_begin(compact);
}

void body_compact_old(struct body_store *store, body_compact_rewrite *rewrite,
		      body_compact_done *done, void *arg)
{
	struct body_compact *compact =
		compact_new(store, BODY_COMPACT_OLD, done, arg);

	compact->rewrite = rewrite;
	compact_submit(compact);
}

void body_compact_within(struct body_store *store,
			 const struct body_compact_scope *scope,
			 body_compact_done *done, void *arg)
{
	struct body_compact *compact =
		compact_new(store, BODY_COMPACT_THIN, done, arg);

	compact->scope = *scope;
	compact_submit(compact);
}

void body_compact_wipe(struct body_store *store, struct body_wipe *wipe,
		       body_compact_done *done)
{
	struct body_compact *compact =
		compact_new(store, BODY_COMPACT_WIPE, done, wipe);

	compact->wipe = wipe;
	compact->next = wipe->next;
	compact_submit(compact);
}

void body_compact_fed(struct body_store *store, body_compact_feed *feed,
		      body_compact_done *done, void *arg)
{
	struct body_compact *compact =
		compact_new(store, BODY_COMPACT_FED, done, arg);

	compact->feed = feed;
	compact_submit(compact);
}

/*
 * The sweep: which bodies nobody needs any more (F3).
 *
 *   FLUSH -> HOLDS -> LOOK <-> SECOND -> FLUSH -> compaction -> done
 *
 * The happy path: holds whose operation the state shows as resolved go; each
 * body without holds and rows is a candidate; a second look on the writer, with
 * which "have it" is answered, decides. There it asks for holds first and for
 * rows afterwards: an operation resolved by then has left its row.
 *
 * Failures: what is dropped too little is found by the next sweep, so any doubt
 * keeps a body. Nothing is dropped while a group has not caught up.
 *
 * "Model step" is a step of test/model/bodies.c: change it there first.
 */
#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"

/* Rows of one step. The indexer and the writer run between steps. */
#define SWEEP_SLICE 128

/* Disk space that the changes of one step may take in the index. */
#define SLICE_SPACE ((uint64_t)64 * 1024)

struct body_sweep_run {
	struct body_store *store;
	struct body_sweep *sweep;
	struct store_key at; /* the next row to look at */
	bool more;
	size_t prefixes_done; /* of a partial sweep */
	struct buf segments;  /* uint64_t: those of its candidates */
	struct sha256 candidates[SWEEP_SLICE];
	unsigned candidate_count;
	struct pending_hold resolved[SWEEP_SLICE]; /* their nodes are unused */
	unsigned resolved_count;
	uint64_t unsaved; /* steps with changes since the last checkpoint */
	struct body_checkpoint checkpoint;
	task_run *after_checkpoint;
	struct task task;
};

static void sweep_serial(struct body_sweep_run *run, task_run *step)
{
	task_post(&run->store->serial.executor, &run->task, step);
}

static void sweep_answer(struct task *task)
{
	struct body_sweep *sweep = container_of(task, struct body_sweep, task);

	sweep->done(sweep);
}

static void sweep_end(struct body_sweep_run *run, enum err err)
{
	struct body_sweep *sweep = run->sweep;
	struct body_store *store = run->store;

	sweep->err = err;
	sweep->run = NULL;
	buf_fini(&run->segments);
	mem_free(run);
	task_post(sweep->home, &sweep->task, sweep_answer);
	body_background_end(store);
}

static void checkpointed(struct body_checkpoint *checkpoint)
{
	struct body_sweep_run *run = checkpoint->owner;

	if (checkpoint->err != ERR_NONE)
		sweep_end(run, checkpoint->err);
	else
		sweep_serial(run, run->after_checkpoint);
}

/*
 * Goes on after a step that has changed the index. On a full disk, frequent
 * checkpoints let the index reuse its pages instead of growing.
 */
static void sweep_changed(struct body_sweep_run *run, task_run *step)
{
	struct body_store *store = run->store;

	if (!body_store_is_denied(store) &&
	    ++run->unsaved * SLICE_SPACE < body_space_free(store)) {
		sweep_serial(run, step);
		return;
	}
	run->unsaved = 0;
	run->after_checkpoint = step;
	run->checkpoint = (struct body_checkpoint){
		.home = &store->serial.executor,
		.owner = run,
	};
	body_store_checkpoint(store, &run->checkpoint, checkpointed);
}

/* Model step B7: nothing is dropped unless all local groups have caught up. */
static enum err sweep_allowed(struct body_store *store)
{
	enum err err = body_store_refusal(store);

	if (err == ERR_NONE && !atomic_load(&store->caught_up))
		err = ERR_UNAVAILABLE;
	return err;
}

/* Keeps the place where the next slice goes on; ends the snapshot. */
static enum err slice_end(struct body_sweep_run *run,
			  struct store_cursor *cursor, bool more)
{
	struct store_txn *txn = cursor->txn;
	enum err err;

	run->more = more;
	store_key_init(&run->at);
	if (more)
		store_key_raw(&run->at, cursor->key);
	store_cursor_fini(cursor);
	err = store_txn_error(txn);
	store_end(&txn);
	return err;
}

static void defer(struct body_sweep *sweep, const struct sha256 *hash)
{
	if (sweep->defer)
		sweep->defer(sweep->arg, hash);
}

/* ---- holds that have served (model step B5) ---- */

static enum err holds_collect(struct body_sweep_run *run)
{
	struct body_sweep *sweep = run->sweep;
	struct store_cursor cursor;
	struct store_txn *txn;
	enum err err = store_read_begin(run->store->index, &txn);
	bool more;

	run->resolved_count = 0;
	if (err != ERR_NONE)
		return err;
	store_cursor_init(&cursor, txn, BODY_TABLE_HOLD);
	more = store_cursor_seek(&cursor, store_key_slice(&run->at));
	for (unsigned i = 0; more && i < SWEEP_SLICE; i++) {
		struct pending_hold *row = &run->resolved[run->resolved_count];

		if (!body_index_hold_row(&cursor, &row->hash, &row->hold))
			break;
		if (sweep->is_resolved(sweep->arg, &row->hold))
			run->resolved_count++;
		more = store_cursor_next(&cursor);
	}
	return slice_end(run, &cursor, more);
}

static enum err holds_drop(struct body_sweep_run *run)
{
	struct body_store *store = run->store;
	struct body_totals totals = store->totals;
	struct body_index_write write;
	enum err err;

	if (run->resolved_count == 0)
		return ERR_NONE;
	err = body_index_begin(store->index, &totals, &write);
	if (err != ERR_NONE)
		return err;
	for (unsigned i = 0; i < run->resolved_count; i++)
		body_index_drop_hold(&write, &run->resolved[i].hash,
				     &run->resolved[i].hold);
	err = body_index_commit(&write, &totals);
	if (err != ERR_NONE)
		return err;
	/* A refused command leaves no row that could be released. */
	for (unsigned i = 0; run->sweep->partial && i < run->resolved_count;
	     i++)
		defer(run->sweep, &run->resolved[i].hash);
	run->sweep->holds += run->resolved_count;
	mutex_lock(&store->lock);
	store->totals = totals;
	mutex_unlock(&store->lock);
	return ERR_NONE;
}

static void look_run(struct task *task);

static void holds_run(struct task *task)
{
	struct body_sweep_run *run =
		container_of(task, struct body_sweep_run, task);
	enum err err = holds_collect(run);

	if (err == ERR_NONE)
		err = holds_drop(run);
	if (err != ERR_NONE) {
		sweep_end(run, body_store_error(run->store, err));
	} else if (run->more && run->resolved_count > 0) {
		sweep_changed(run, holds_run);
	} else if (run->more) {
		sweep_serial(run, holds_run);
	} else {
		run->more = true; /* of the bodies */
		sweep_serial(run, look_run);
	}
}

/* ---- the first look ---- */

/* Any hold that is left was not resolved a moment ago. */
static bool has_any_hold(struct store_txn *txn, const struct sha256 *hash)
{
	struct store_cursor cursor;
	struct store_key key;
	bool any;

	body_index_body_key(&key, hash);
	store_cursor_init(&cursor, txn, BODY_TABLE_HOLD);
	store_cursor_bound(&cursor, store_key_slice(&key));
	any = store_cursor_seek(&cursor, store_key_slice(&key)) &&
	      store_cursor_in(&cursor, store_key_slice(&key));
	store_cursor_fini(&cursor);
	return any;
}

static void look_at_row(struct body_sweep_run *run, struct store_txn *txn,
			const struct store_cursor *cursor)
{
	struct body_sweep *sweep = run->sweep;
	struct sha256 *hash = &run->candidates[run->candidate_count];
	struct body_place place;

	if (!body_index_body_row(cursor, hash, &place))
		return;
	if ((has_any_hold(txn, hash) && !MUTANT("M22")) ||
	    sweep->is_named(sweep->arg, hash))
		return;
	run->candidate_count++;
	if (sweep->partial)
		buf_add(&run->segments, &place.segment, sizeof(place.segment));
}

/*
 * One step of a partial sweep: examines the cursor's row if it is listed, or
 * else advances the cursor or the list. False: one of them has ended.
 */
static bool look_at_listed(struct body_sweep_run *run,
			   struct store_cursor *cursor)
{
	const struct body_sweep *sweep = run->sweep;
	struct store_key key;

	if (run->prefixes_done == sweep->prefix_count)
		return false;
	store_key_init(&key);
	store_key_u64(&key, sweep->prefixes[run->prefixes_done]);
	if (store_cursor_in(cursor, store_key_slice(&key))) {
		look_at_row(run, cursor->txn, cursor);
		return store_cursor_next(cursor);
	}
	if (slice_cmp(cursor->key, store_key_slice(&key)) < 0)
		return store_cursor_seek(cursor, store_key_slice(&key));
	run->prefixes_done++;
	return true;
}

static enum err look_collect(struct body_sweep_run *run)
{
	struct store_cursor cursor;
	struct store_txn *txn;
	enum err err = store_read_begin(run->store->index, &txn);
	bool more;

	run->candidate_count = 0;
	if (err != ERR_NONE)
		return err;
	store_cursor_init(&cursor, txn, BODY_TABLE_BODY);
	more = store_cursor_seek(&cursor, store_key_slice(&run->at));
	for (unsigned i = 0; more && i < SWEEP_SLICE; i++) {
		if (run->sweep->partial) {
			more = look_at_listed(run, &cursor);
			continue;
		}
		look_at_row(run, txn, &cursor);
		more = store_cursor_next(&cursor);
	}
	return slice_end(run, &cursor, more);
}

/* ---- the second look: on the writer (model step B8) ---- */

/* Something was said of it since it went to the index: not now. */
static bool is_pending(struct body_store *store, const struct sha256 *hash)
{
	bool pending;

	mutex_lock(&store->lock);
	pending = body_pending_find(&store->fresh, hash) ||
		  body_pending_find(&store->indexing, hash) ||
		  body_pending_first_hold(&store->fresh, hash) ||
		  body_pending_first_hold(&store->indexing, hash);
	mutex_unlock(&store->lock);
	return pending;
}

static bool holds_are_resolved(struct body_sweep *sweep, struct store_txn *txn,
			       const struct sha256 *hash)
{
	struct store_cursor cursor;
	struct store_key key;
	struct sha256 of;
	struct body_hold hold;
	bool resolved = true;
	bool more;

	body_index_body_key(&key, hash);
	store_cursor_init(&cursor, txn, BODY_TABLE_HOLD);
	store_cursor_bound(&cursor, store_key_slice(&key));
	for (more = store_cursor_seek(&cursor, store_key_slice(&key));
	     more && resolved &&
	     store_cursor_in(&cursor, store_key_slice(&key));
	     more = store_cursor_next(&cursor))
		resolved = body_index_hold_row(&cursor, &of, &hold) &&
			   sweep->is_resolved(sweep->arg, &hold);
	store_cursor_fini(&cursor);
	return resolved && store_txn_error(txn) == ERR_NONE;
}

/*
 * What is pending first, then the index: a hold moves from the one to the
 * other. New ones come from this executor only.
 */
static bool is_held(struct body_sweep_run *run, const struct sha256 *hash)
{
	struct body_store *store = run->store;
	struct store_txn *txn;
	bool held;

	if (MUTANT("M22")) /* whatever is not new is dropped */
		return false;
	if (is_pending(store, hash))
		return true;
	if (store_read_begin(store->index, &txn) != ERR_NONE)
		return true;
	held = !holds_are_resolved(run->sweep, txn, hash);
	store_end(&txn);
	return held;
}

/*
 * Puts come before rows here, since a put is protected until its row is
 * committed. A later put waits in memory until the flush lock is free, and a
 * later body_keep is checked in one step with the drop.
 */
static bool drop_if_unused(struct body_sweep_run *run,
			   const struct sha256 *hash)
{
	struct body_sweep *sweep = run->sweep;
	struct body_store *store = run->store;
	bool unused;

	body_flush_lock(store);
	unused = !body_puts_protect(store, hash) && !is_held(run, hash) &&
		 !sweep->is_named(sweep->arg, hash);
	if (unused) {
		body_writer_release(store, hash);
		mutex_lock(&store->lock);
		unused = !body_puts_was_kept(store, hash);
		if (unused)
			body_pending_drop(&store->fresh, hash);
		mutex_unlock(&store->lock);
	}
	body_flush_unlock(store);
	return unused;
}

static void second_run(struct task *task)
{
	struct body_sweep_run *run =
		container_of(task, struct body_sweep_run, task);
	enum err err = sweep_allowed(run->store);

	for (unsigned i = 0; err == ERR_NONE && i < run->candidate_count; i++) {
		if (drop_if_unused(run, &run->candidates[i])) {
			run->sweep->bodies++;
		} else {
			PROBE("sweep: a candidate is needed after all");
			defer(run->sweep, &run->candidates[i]);
		}
	}
	CRASH_POINT("sweep_after_drop");
	if (err != ERR_NONE)
		sweep_end(run, err);
	else
		sweep_changed(run, look_run);
}

/* ---- order of the steps: on the serial executor ---- */

static void compacted(void *arg, enum err err, uint64_t octets)
{
	struct body_sweep_run *run = arg;

	run->sweep->octets = octets;
	sweep_end(run, err);
}

static void compact(struct body_sweep_run *run)
{
	struct body_sweep *sweep = run->sweep;
	const struct body_compact_scope scope = {
		.segments = (const void *)run->segments.data,
		.count = run->segments.len / sizeof(uint64_t),
		.from = sweep->partial ? sweep->new_segments : 0,
	};

	if (scope.count > 0)
		qsort(run->segments.data, scope.count, sizeof(uint64_t),
		      compare_u64);
	sweep->new_segments = atomic_load(&run->store->next_segment);
	body_compact_within(run->store, &scope, compacted, run);
}

static void look_run(struct task *task)
{
	struct body_sweep_run *run =
		container_of(task, struct body_sweep_run, task);
	struct body_store *store = run->store;
	/* What the second look has dropped goes first. */
	enum err err = body_index_flush(store);

	if (err == ERR_NONE && !run->more) {
		compact(run);
		return;
	}
	if (err == ERR_NONE && !atomic_load(&store->caught_up)) {
		sweep_end(run, ERR_UNAVAILABLE);
		return;
	}
	if (err == ERR_NONE)
		err = look_collect(run);
	if (err != ERR_NONE) {
		sweep_end(run, body_store_error(store, err));
		return;
	}
	if (run->candidate_count > 0)
		task_post(store->writer, task, second_run);
	else
		sweep_serial(run, look_run);
}

static void flush_run(struct task *task)
{
	struct body_sweep_run *run =
		container_of(task, struct body_sweep_run, task);
	enum err err = sweep_allowed(run->store);

	/* On a full disk the sweep goes on without the buffered bodies. */
	if (err == ERR_NONE && body_store_sync(run->store) == ERR_IO)
		err = ERR_IO;
	if (err == ERR_NONE)
		err = body_index_flush(run->store);
	if (err != ERR_NONE)
		sweep_end(run, err);
	else
		sweep_serial(run, holds_run);
}

void body_sweep(struct body_store *store, struct body_sweep *sweep,
		body_sweep_done *done)
{
	struct body_sweep_run *run = mem_zalloc(1, sizeof(*run));

	run->store = store;
	run->sweep = sweep;
	sweep->store = store;
	sweep->done = done;
	sweep->run = run;
	sweep->bodies = 0;
	sweep->holds = 0;
	sweep->octets = 0;
	body_background_begin(store);
	sweep_serial(run, flush_run);
}

/*
 * What is pending goes to the index, behind the answers; checkpoints of it.
 *
 * The happy path: when enough has gathered it becomes the older generation, one
 * transaction writes it, and it is forgotten. Nobody waits for that: after a
 * crash the segments tell it again.
 *
 * Failures: a generation that could not be written is tried again with the next
 * batch; until then it stays, and when the younger one is full as well, the
 * writer says that the disk is full.
 */
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"
#include "store/tables/checkpoint.h"
#include "store/tables/compaction.h"
#include "store/bodies/body_bulk.h"

/* Rows that come in before what failed is tried again. */
#define INDEX_RETRY 2048

/* Bytes of rewritten pages after which the indexer starts a checkpoint. */
#define INDEX_DIRTY_MAX (4u * 1024 * 1024)

static bool indexing_begin(struct body_store *store)
{
	bool any;

	mutex_lock(&store->lock);
	if (body_pending_count(&store->indexing) == 0)
		body_pending_move(&store->indexing, &store->fresh);
	any = body_pending_count(&store->indexing) > 0;
	mutex_unlock(&store->lock);
	return any;
}

/* Only the indexer changes totals and `indexing`: it may read them freely. */
static enum err indexing_write(struct body_store *store,
			       struct body_totals *totals)
{
	struct body_index_write write;
	enum err err = body_index_begin(store->index, totals, &write);

	if (err != ERR_NONE)
		return err;
	body_pending_index(&store->indexing, &write);
	CRASH_POINT("body_index_before_commit");
	return body_index_commit(&write, totals);
}

static void indexing_end(struct body_store *store, enum err err,
			 const struct body_totals *totals)
{
	struct body_pending done;

	body_pending_init(&done);
	mutex_lock(&store->lock);
	store->index_err = err;
	if (err == ERR_NONE) {
		store->totals = *totals;
		body_pending_move(&done, &store->indexing);
	}
	mutex_unlock(&store->lock);
	body_pending_fini(&done);
}

static enum err index_generation(struct body_store *store)
{
	struct body_totals totals = store->totals;
	/* The rows stay pending for the next index (index_rebuild.c). */
	enum err err = atomic_load(&store->index_bad)
			       ? ERR_CORRUPT
			       : indexing_write(store, &totals);

	indexing_end(store, err, &totals);
	return body_store_error(store, err);
}

enum err body_index_flush(struct body_store *store)
{
	enum err err = ERR_NONE;

	/* The older generation may be one that failed: then there are two. */
	for (unsigned i = 0; i < 2 && err == ERR_NONE; i++) {
		if (!indexing_begin(store))
			break;
		err = index_generation(store);
	}
	return err;
}

/* A failed transaction costs as much as a good one: not at every upload. */
static size_t next_try(const struct body_store *store, enum err err)
{
	size_t count = body_pending_count(&store->fresh) + INDEX_RETRY;

	if (err == ERR_NONE)
		return BODY_INDEX_BATCH;
	return count < BODY_PENDING_MAX / 2 ? count : BODY_PENDING_MAX / 2;
}

static bool is_dirty(struct body_store *store)
{
	return store_checkpoint_dirty(store->index) >=
	       TUNED(body_index_dirty, INDEX_DIRTY_MAX);
}

/* What is rewritten during a checkpoint makes the next one take longer. */
bool body_index_is_behind(struct body_store *store)
{
	bool behind;

	mutex_lock(&store->lock);
	behind = body_pending_count(&store->fresh) >= BODY_PENDING_MAX / 4 ||
		 (store->checkpoint && is_dirty(store));
	mutex_unlock(&store->lock);
	return behind;
}

static void own_checkpoint_done(struct body_checkpoint *checkpoint)
{
	/* After a failure, the regular checkpoint tries again and reports. */
	checkpoint->store->own_checkpointing = false;
	body_background_end(checkpoint->store);
}

/*
 * Hashes are random, so each write to LMDB copies pages all over the index, and
 * only a checkpoint lets it reuse the old ones. Waiting for the regular one
 * would let the file grow to many times its content.
 */
static void checkpoint_if_dirty(struct body_store *store)
{
	if (store->own_checkpointing || !is_dirty(store))
		return;
	store->own_checkpointing = true;
	store->own_checkpoint = (struct body_checkpoint){
		.home = &store->serial.executor,
	};
	body_background_begin(store);
	body_store_checkpoint(store, &store->own_checkpoint,
			      own_checkpoint_done);
}

static void index_run(struct task *task)
{
	struct body_store *store =
		container_of(task, struct body_store, index_task);
	enum err err = ERR_NONE;

	if (indexing_begin(store))
		err = index_generation(store);
	if (err == ERR_NONE) {
		checkpoint_if_dirty(store);
		fan_out_keep_up(store);
	}
	mutex_lock(&store->lock);
	store->index_posted = false;
	store->index_at = next_try(store, err);
	if (err == ERR_NONE)
		body_indexer_wake(store);
	body_writer_wake(store);
	mutex_unlock(&store->lock);
	body_background_end(store);
}

void body_indexer_wake(struct body_store *store)
{
	if (store->index_posted ||
	    body_pending_count(&store->fresh) < store->index_at)
		return;
	store->index_posted = true;
	store->background++;
	task_post(&store->serial.executor, &store->index_task, index_run);
}

/* ---- checkpoints ---- */

static void checkpoint_next(struct body_store *store);

static void checkpoint_answer(struct task *task)
{
	struct body_checkpoint *checkpoint =
		container_of(task, struct body_checkpoint, task);

	checkpoint->done(checkpoint);
}

static void checkpoint_end(struct body_store *store, enum err err)
{
	struct body_checkpoint *checkpoint = store->checkpoint;

	checkpoint->err = body_store_error(store, err);
	mutex_lock(&store->lock);
	store->checkpoint = NULL;
	checkpoint_next(store);
	mutex_unlock(&store->lock);
	task_post(checkpoint->home, &checkpoint->task, checkpoint_answer);
	body_background_end(store);
}

static void checkpoint_sync(struct task *task)
{
	struct body_store *store =
		container_of(task, struct body_store, checkpoint_task);

	checkpoint_end(store, store_checkpoint_sync(store->index));
}

/* Between two transactions: on the serial executor. */
static void checkpoint_begin(struct task *task)
{
	struct body_store *store =
		container_of(task, struct body_store, checkpoint_task);
	enum err err = body_index_flush(store);

	if (err == ERR_NONE)
		err = store_checkpoint_begin(store->index, 0, 0);
	/* No segment is deleted without a checkpoint. */
	while (err == ERR_FULL && store_env_lacks_space(store->index) &&
	       body_reserve_release(store))
		err = store_checkpoint_begin(store->index, 0, 0);
	if (err != ERR_NONE) {
		checkpoint_end(store, err);
		return;
	}
	task_post(store->pool, task, checkpoint_sync);
}

/* Under the lock. */
static void checkpoint_next(struct body_store *store)
{
	struct list *link;
	struct task *task;

	if (store->checkpoint)
		return;
	link = list_take(&store->checkpoints);
	if (!link)
		return;
	task = LIST_ENTRY(link, struct task, link);
	store->checkpoint = container_of(task, struct body_checkpoint, task);
	store->background++;
	task_post(&store->serial.executor, &store->checkpoint_task,
		  checkpoint_begin);
}

void body_store_checkpoint(struct body_store *store,
			   struct body_checkpoint *checkpoint,
			   body_checkpoint_done *done)
{
	checkpoint->store = store;
	checkpoint->done = done;
	mutex_lock(&store->lock);
	list_append(&store->checkpoints, &checkpoint->task.link);
	checkpoint_next(store);
	mutex_unlock(&store->lock);
}

struct store_env *body_store_index(struct body_store *store)
{
	return store->index;
}

bool body_store_checkpoint_due(struct body_store *store, uint64_t age_ms)
{
	bool pending;

	mutex_lock(&store->lock);
	pending = body_pending_count(&store->fresh) > 0;
	mutex_unlock(&store->lock);
	if (pending &&
	    age_ms >= TUNED(checkpoint_age_ms, STORE_CHECKPOINT_AGE_MS))
		return true;
	return store_checkpoint_due(store->index, age_ms);
}

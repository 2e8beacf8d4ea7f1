/*
 * A step of a wipe (body_wipe.h).
 *
 *   SEAL (writer; the first step only) -> COMPACT (serial) -> done
 */
#include "store/bodies/body_wipe.h"

#include "base/threads/mutex.h"
#include "store/bodies/body_fallback.h"
#include "store/bodies/body_impl.h"

static void answer(struct task *task)
{
	struct body_wipe *wipe = container_of(task, struct body_wipe, task);

	wipe->done(wipe);
}

static void compacted(void *arg, enum err err, uint64_t bytes)
{
	struct body_wipe *wipe = arg;
	struct body_store *store = wipe->store;

	wipe->err = err;
	wipe->bytes += bytes;
	wipe->has_ended = wipe->next >= wipe->end;
	task_post(wipe->home, &wipe->task, answer);
	body_background_end(store);
}

static void compact_run(struct task *task)
{
	struct body_wipe *wipe = container_of(task, struct body_wipe, task);
	enum err err = body_store_refusal(wipe->store);

	if (!err)
		err = body_index_flush(wipe->store);
	if (err)
		compacted(wipe, err, 0);
	else
		body_compact_wipe(wipe->store, wipe, compacted);
}

/* An open segment may have a second copy of a body, which no drop closes. */
static void seal_run(struct task *task)
{
	struct body_wipe *wipe = container_of(task, struct body_wipe, task);

	body_writer_release_all(wipe->store);
	task_post(&wipe->store->serial.executor, task, compact_run);
}

void body_wipe_step(struct body_store *store, struct body_wipe *wipe,
		    body_wipe_done *done)
{
	bool is_first = !wipe->store;

	MUST(!wipe->has_ended && !wipe->err);
	wipe->store = store;
	wipe->done = done;
	body_background_begin(store);
	if (is_first)
		task_post(store->writer, &wipe->task, seal_run);
	else
		task_post(&store->serial.executor, &wipe->task, compact_run);
}

/* The fan-out deletes the dropped files below seg/, and syncs their folders. */
enum err body_wipe_finish(struct body_store *store)
{
	struct body_fallback *fallback = store->fallback;
	uint64_t dropped;

	mutex_lock(&store->lock);
	dropped = store->totals.dropped;
	mutex_unlock(&store->lock);
	if (dropped > 0 || body_census_is_pending(store)) {
		body_store_fan_out(store);
		return ERR_BUSY;
	}
	if (fallback)
		fallback->clear(fallback);
	if (atomic_load(&store->has_strays))
		return ERR_IO;
	return store->disk->sync_dir(store->disk, store->path);
}

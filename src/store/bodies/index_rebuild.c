/*
 * The online rebuild of the body index (index_rebuild.h).
 *
 * SEAL (writer): no existing segment grows any more
 * SCAN (serial): a new index from those segments; then it takes over
 *
 * A parked store indexes nothing, so all that is written to later segments is
 * still pending at the end. The old index stays mapped for its readers.
 */
#include "store/bodies/index_rebuild.h"

#include "base/log.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"
#include "store/tables/checkpoint.h"
#include "store/tables/check.h"

enum err index_check(struct body_store *store)
{
	enum err err = store_env_check(store->index, NULL);

	return err == ERR_CORRUPT ? body_store_error(store, err) : err;
}

bool index_rebuild_is_due(struct body_store *store)
{
	return atomic_load(&store->index_bad) ||
	       store_env_is_damaged(store->index);
}

bool index_is_absent(struct body_store *store)
{
	return atomic_load(&store->index_absent);
}

unsigned index_rebuild_percent(struct body_store *store)
{
	return atomic_load(&store->rebuilt_percent);
}

/* ---- SCAN ---- */

static bool is_quiet(struct body_store *store)
{
	bool quiet;

	mutex_lock(&store->lock);
	quiet = store->background == 0;
	mutex_unlock(&store->lock);
	return quiet && !store->compacting;
}

static enum err fill(struct index_rebuild *rebuild, struct store_env *index,
		     struct body_totals *totals_r)
{
	enum err err = body_scan_sealed(rebuild->store, index, rebuild->stop);

	if (err == ERR_NONE)
		err = store_checkpoint_begin(index, 0, 0);
	if (err == ERR_NONE)
		err = store_checkpoint_sync(index);
	if (err == ERR_NONE)
		err = body_index_totals(index, totals_r);
	return err ? err : body_store_unmark_index(rebuild->store);
}

static void take_over(struct body_store *store, struct store_env *index,
		      const struct body_totals *totals)
{
	store->old_indexes[store->old_index_count++] = store->index;
	store->unremoved.count = 0; /* the new index may point into them */
	mutex_lock(&store->lock);
	store->index = index;
	store->totals = *totals;
	store->index_err = ERR_NONE;
	store->index_at = BODY_INDEX_BATCH;
	store->news.widespread = true; /* damaged records were left out */
	atomic_store(&store->index_absent, false);
	atomic_store(&store->parked, false);
	atomic_store(&store->index_bad, false);
	body_indexer_wake(store);
	body_writer_wake(store);
	mutex_unlock(&store->lock);
	LOG_INFO("%s: the body index is rebuilt", store->path);
}

static enum err replace(struct index_rebuild *rebuild)
{
	struct body_store *store = rebuild->store;
	struct body_totals totals = { 0 };
	struct store_env *index = NULL;
	enum err err;

	if (store->old_index_count == BODY_REBUILDS_MAX)
		return ERR_LIMIT;
	if (!is_quiet(store))
		return ERR_BUSY;
	LOG_WARN("%s: rebuilding the body index", store->path);
	err = store_env_remove(store->disk, store->index_path);
	if (err == ERR_NONE)
		err = store_env_open(&store->index_options, &index);
	if (err != ERR_NONE)
		return err;
	err = fill(rebuild, index, &totals);
	if (err == ERR_NONE)
		take_over(store, index, &totals);
	else
		store_env_close(&index);
	return err;
}

static void scan_run(struct task *task)
{
	struct index_rebuild *rebuild =
		container_of(task, struct index_rebuild, task);

	rebuild->err = replace(rebuild);
	task_post(rebuild->home, task, rebuild->done);
}

/* ---- SEAL ---- */

static void seal_run(struct task *task)
{
	struct body_store *store =
		container_of(task, struct index_rebuild, task)->store;

	body_store_error(store, ERR_CORRUPT);
	body_flush_lock(store);
	body_writer_seal(store);
	body_puts_seal(store);
	atomic_store(&store->sealed_below, atomic_load(&store->next_segment));
	body_flush_unlock(store);
	task_post(&store->serial.executor, task, scan_run);
}

void index_rebuild(struct index_rebuild *rebuild)
{
	task_post(rebuild->store->writer, &rebuild->task, seal_run);
}

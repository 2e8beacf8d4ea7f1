/*
 * The steps of a compaction (compaction.h):
 *
 *   NEW        a thorough or forced one asks for a checkpoint: it flushes rows
 *   JUDGING    do the free pages, or scattered leaves, make it worthwhile?
 *   MEASURING  if not, the size of the copy is worked out, unless it is quick
 *   COPYING    slices of rows, and those that have changed since
 *   READY      the next checkpoint swaps the files (compaction_swap.c), by way
 *              of PINNED and SWAPPING
 *   SWAPPED    the old file is closed when its last snapshot has ended
 *
 * Until the swap nothing of the environment is changed, so any failure only
 * drops the copy.
 */
#include "store/tables/compaction_impl.h"

#include <errno.h>
#include <fcntl.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/threads/mutex.h"
#include "store/tables/layout.h"

/* Pages of a copy that hold no rows: metas, the list of tables, free ones. */
#define PAGES_OWN 16

/* A damaged page may kill the process that reads it (deaths.h). */
#define DEATHS_NAME "compacting"
#define DEATHS_PLACE 1

typedef enum err compaction_reader(struct store_compaction *compaction,
				   MDB_txn *from);

/* Runs `read` on a snapshot of the old file alone, without the write buffer. */
static enum err with_snapshot(struct store_compaction *compaction,
			      compaction_reader *read)
{
	struct store_env *env = compaction->env;
	MDB_txn *from;
	enum err left;
	enum err err = deaths_enter(&compaction->deaths, DEATHS_PLACE);
	int rc;

	if (err != ERR_NONE)
		return err;
	rc = mdb_txn_begin(env->mdb, NULL, MDB_RDONLY, &from);
	err = store_env_error(env, rc, "cannot begin a read transaction");
	if (err == ERR_NONE) {
		err = read(compaction, from);
		mdb_txn_abort(from);
	}
	left = deaths_leave(&compaction->deaths);
	return err != ERR_NONE ? err : left;
}

static enum err open_deaths(struct store_compaction *compaction)
{
	struct store_env *env = compaction->env;
	enum err err = deaths_open(&compaction->deaths, env->disk, env->path,
				   DEATHS_NAME);

	if (err != ERR_NONE ||
	    compaction->options.kind == COMPACTION_THOROUGH ||
	    !deaths_too_many(&compaction->deaths))
		return err;
	LOG_ERROR("store: %s: compacting it has crashed the process %u times; "
		  "`murderctl sweep` tries again",
		  env->path, compaction->deaths.count);
	return ERR_CORRUPT;
}

static uint64_t disk_free(const struct store_env *env)
{
	uint64_t bytes;

	/* If the disk cannot be asked, a write finds out. */
	if (env->disk->free_space(env->disk, env->path, &bytes) != ERR_NONE)
		return UINT64_MAX / 2;
	return bytes;
}

/* With a copy of `total` bytes. */
static bool gains_enough(const struct store_compaction *compaction,
			 uint64_t total)
{
	static const struct {
		unsigned percent;
		uint64_t bytes;
	} least[] = {
		[COMPACTION_QUICK] = { COMPACTION_QUICK_PERCENT,
				       COMPACTION_AUTOMATIC_MIN },
		[COMPACTION_CAREFUL] = { COMPACTION_CAREFUL_PERCENT,
					 COMPACTION_AUTOMATIC_MIN },
		[COMPACTION_THOROUGH] = { COMPACTION_THOROUGH_PERCENT,
					  COMPACTION_THOROUGH_MIN },
	};
	enum store_compaction_kind kind = compaction->options.kind;
	uint64_t size = compaction->file_size;
	uint64_t gain = size > total ? size - total : 0;

	return gain >= least[kind].bytes &&
	       gain >= size / 100 * least[kind].percent;
}

/*
 * Each leaf that has left its place was written once, so the copy costs a
 * bounded multiple of those writes. It frees little, and never takes the last
 * space.
 */
static bool is_worth_ordering(const struct store_compaction *compaction)
{
	const struct store_compaction_options *options = &compaction->options;
	struct store_env *env = compaction->env;
	struct leaf_pairs pairs;
	MDB_txn *txn;

	if (!options->has_scanned_table ||
	    disk_free(env) < options->reserve + 2 * compaction->status.total ||
	    mdb_txn_begin(env->mdb, NULL, MDB_RDONLY, &txn) != 0)
		return false;
	pairs = store_layout_sample_pairs(env, txn, options->scanned_table);
	mdb_txn_abort(txn);
	return pairs.apart * COMPACTION_SCATTERED_SHARE > pairs.count &&
	       pairs.bytes * COMPACTION_SCANNED_SHARE >
		       compaction->status.total;
}

static enum err begin_copying(struct store_compaction *compaction)
{
	struct store_env *env = compaction->env;
	uint64_t free_bytes = disk_free(env);
	enum err err;

	compaction->status.copied = true;
	if (free_bytes < compaction->options.reserve)
		compaction->options.reserve /= 2;
	if (free_bytes < compaction->options.reserve + compaction->status.total)
		return ERR_FULL;
	err = compaction_side_open(compaction);
	if (err != ERR_NONE)
		return err;
	compaction->place = (struct compaction_place){ 0 };
	mutex_lock(&env->write_lock);
	MUST(!env->compaction);
	env->compaction = compaction;
	compaction->state = COMPACTION_COPYING;
	mutex_unlock(&env->write_lock);
	return ERR_NONE;
}

/* ---- the steps, in order ---- */

static enum err step_new(struct store_compaction *compaction)
{
	enum store_compaction_kind kind = compaction->options.kind;

	if ((kind == COMPACTION_THOROUGH || kind == COMPACTION_FORCED) &&
	    store_checkpoint_dirty(compaction->env) > 0)
		compaction->status.next = COMPACTION_NEXT_CHECKPOINT;
	compaction->state = COMPACTION_JUDGING;
	return ERR_NONE;
}

static enum err step_judging(struct store_compaction *compaction)
{
	struct store_env *env = compaction->env;
	const uint64_t own = PAGES_OWN * env->page_size;
	MDB_envinfo info;
	bool worthwhile;
	enum err err;

	/* Snapshots may still use the file that was replaced last time. */
	if (!store_env_close_replaced(env)) {
		compaction->status.next = COMPACTION_NEXT_WAIT;
		return ERR_NONE;
	}
	MUST(mdb_env_info(env->mdb, &info) == 0);
	compaction->file_size = (info.me_last_pgno + 1) * env->page_size;
	compaction->status.total = atomic_load(&env->used) + own;
	worthwhile = compaction->options.kind == COMPACTION_FORCED ||
		     gains_enough(compaction, compaction->status.total) ||
		     TUNED(compaction_always, 0) || BUGGIFY(compaction_now);
	if (!worthwhile && (compaction->options.kind == COMPACTION_QUICK ||
			    !gains_enough(compaction, own))) {
		compaction->state = COMPACTION_ENDED;
		return ERR_NONE;
	}
	err = open_deaths(compaction);
	if (err != ERR_NONE)
		return err;
	if (worthwhile || is_worth_ordering(compaction))
		return begin_copying(compaction);
	compaction->status.total = own;
	compaction->state = COMPACTION_MEASURING;
	return ERR_NONE;
}

static enum err step_measuring(struct store_compaction *compaction)
{
	enum err err = with_snapshot(compaction, compaction_measure);

	if (err != ERR_NONE ||
	    compaction->place.table < compaction->env->table_count)
		return err;
	if (gains_enough(compaction, compaction->status.total))
		return begin_copying(compaction);
	compaction->state = COMPACTION_ENDED;
	return ERR_NONE;
}

/* Keeps one slice on its way to the disk, so that no sync has much to do. */
static enum err write_behind(struct store_compaction *compaction)
{
	const unsigned flags =
		SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE;
	int fd;

	MUST(mdb_env_get_fd(compaction->mdb, &fd) == 0);
	if (sync_file_range(fd, 0, 0, flags) != 0)
		return compaction_side_error(compaction, errno, "write");
	return ERR_NONE;
}

static enum err step_copying(struct store_compaction *compaction)
{
	struct store_env *env = compaction->env;
	enum err err;

	if (disk_free(env) < compaction->options.reserve)
		return ERR_FULL;
	/* Before the snapshot begins: it must show the flush of each key. */
	mutex_lock(&env->write_lock);
	compaction_take_changed(compaction);
	mutex_unlock(&env->write_lock);
	err = with_snapshot(compaction, compaction_copy);
	if (err != ERR_NONE)
		return err;
	if (!compaction_is_caught_up(compaction))
		return write_behind(compaction);
	err = compaction_side_error(compaction,
				    mdb_env_sync(compaction->mdb, 1), "sync");
	if (err != ERR_NONE)
		return err;
	CRASH_POINT("compaction_copied");
	if (++compaction->tries > COMPACTION_TRIES_MAX)
		return ERR_BUSY;
	compaction->status.next = COMPACTION_NEXT_CHECKPOINT;
	return ERR_NONE;
}

static enum err step_swapped(struct store_compaction *compaction)
{
	if (store_env_close_replaced(compaction->env))
		compaction->state = COMPACTION_ENDED;
	else
		compaction->status.next = COMPACTION_NEXT_WAIT;
	return ERR_NONE;
}

static enum err step(struct store_compaction *compaction,
		     enum compaction_state state)
{
	compaction->status.next = COMPACTION_NEXT_STEP;
	switch (state) {
	case COMPACTION_NEW:
		return step_new(compaction);
	case COMPACTION_JUDGING:
		return step_judging(compaction);
	case COMPACTION_MEASURING:
		return step_measuring(compaction);
	case COMPACTION_COPYING:
		return step_copying(compaction);
	case COMPACTION_SWAPPED:
		return step_swapped(compaction);
	case COMPACTION_ENDED:
		return ERR_NONE;
	case COMPACTION_READY:
	case COMPACTION_PINNED:
	case COMPACTION_SWAPPING:
		break;
	}
	PANIC("a step of a compaction in state %d", state);
}

enum err store_compaction_step(struct store_compaction *compaction,
			       struct store_compaction_status *status_r)
{
	struct store_env *env = compaction->env;
	enum compaction_state state;
	enum err err;

	mutex_lock(&env->write_lock);
	store_compaction_await_swap(env);
	/* The checkpoint has passed it over: it catches up and tries again. */
	if (compaction->state == COMPACTION_READY ||
	    compaction->state == COMPACTION_PINNED)
		compaction->state = COMPACTION_COPYING;
	state = compaction->state;
	err = compaction->err;
	mutex_unlock(&env->write_lock);
	if (err == ERR_NONE)
		err = step(compaction, state);
	if (err != ERR_NONE || compaction->state == COMPACTION_ENDED)
		compaction->status.next = COMPACTION_NEXT_END;
	*status_r = compaction->status;
	if (state == COMPACTION_COPYING &&
	    status_r->next == COMPACTION_NEXT_CHECKPOINT) {
		mutex_lock(&env->write_lock);
		compaction->state = COMPACTION_READY;
		mutex_unlock(&env->write_lock);
	}
	return err;
}

struct store_compaction *
store_compaction_new(struct store_env *env,
		     const struct store_compaction_options *options)
{
	struct store_compaction *compaction =
		mem_zalloc(1, sizeof(*compaction));

	compaction->env = env;
	compaction->options = *options;
	compaction->deaths.fd = -1;
	mutex_lock(&env->lock);
	env->compactions++;
	if (env->released)
		compaction->err = ERR_UNAVAILABLE;
	mutex_unlock(&env->lock);
	return compaction;
}

void store_compaction_free(struct store_compaction **compactionp)
{
	struct store_compaction *compaction = *compactionp;
	struct store_env *env = compaction->env;

	*compactionp = NULL;
	mutex_lock(&env->write_lock);
	store_compaction_await_swap(env);
	env->compaction = NULL;
	mutex_unlock(&env->write_lock);
	compaction_side_drop(compaction);
	mutex_lock(&env->lock);
	env->compactions--;
	mutex_unlock(&env->lock);
	deaths_close(&compaction->deaths);
	buf_fini(&compaction->changed);
	buf_fini(&compaction->stale);
	mem_free(compaction->side);
	mem_free(compaction);
}

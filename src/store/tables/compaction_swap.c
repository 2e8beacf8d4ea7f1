/*
 * The copy of a compaction on the disk, and how it replaces the old file.
 *
 * The copy is an environment of its own in the subdirectory "compact". The swap
 * takes the place of one checkpoint, while flushes are held back:
 *
 *   1. The copy catches up with the pinned state, and is synced.
 *   2. It gets a checkpoint file. This is the decision: a start that finds the
 *      file does step 3, and a start that does not removes the copy.
 *   3. The map is renamed over the old one, and then the checkpoint file.
 *   4. New snapshots use the copy, under the same write buffer.
 *
 * A failure before the decision leaves the old file in service. After it the
 * environment takes no more writes, as after any failed checkpoint.
 */
#include "store/tables/compaction_impl.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/threads/mutex.h"
#include "store/flag_file.h"
#include "store/tables/map_cursor.h"
#include "store/tables/buffer.h"

#define SIDE_NAME "compact"
#define MAP_NAME "data.mdb" /* LMDB's */
#define LOCK_NAME "lock.mdb"
#define CHECKPOINT_NAME "checkpoint"

/* ---- files; LMDB's are real ones even where `disk` is an image ---- */

static const char *join(struct buf *out, const char *dir, const char *name)
{
	buf_clear(out);
	buf_printf(out, "%s/%s", dir, name);
	return buf_cstr(out);
}

static enum err file_error(const char *path, int rc, const char *what)
{
	if (rc == 0)
		return ERR_NONE;
	if (rc == ENOSPC || rc == EDQUOT)
		return ERR_FULL;
	LOG_ERROR("store: %s: %s: %s", path, what, mdb_strerror(rc));
	return rc == ENOMEM || rc == MDB_MAP_FULL ? ERR_LIMIT : ERR_IO;
}

enum err compaction_side_error(const struct store_compaction *compaction,
			       int rc, const char *what)
{
	return file_error(compaction->side, rc, what);
}

static enum err remove_file(const char *side, const char *name)
{
	struct buf path = { 0 };
	int rc = unlink(join(&path, side, name)) == 0 ? 0 : errno;

	buf_fini(&path);
	return file_error(side, rc == ENOENT ? 0 : rc, "cannot remove a file");
}

/* Only before the decision. */
static enum err side_clear(struct disk *disk, const char *side)
{
	struct buf path = { 0 };
	enum err err =
		disk->unlink(disk, join(&path, side, CHECKPOINT_NAME ".tmp"));

	buf_fini(&path);
	if (err == ERR_NONE || err == ERR_NOTFOUND)
		err = remove_file(side, LOCK_NAME);
	return err == ERR_NONE ? remove_file(side, MAP_NAME) : err;
}

static enum err sync_both(struct disk *disk, const char *side, const char *path)
{
	enum err err = disk->sync_dir(disk, path);

	return err == ERR_NONE ? disk->sync_dir(disk, side) : err;
}

/* Step 3. It can be repeated after a crash at any point. */
static enum err side_move(struct disk *disk, const char *side, const char *path)
{
	struct buf from = { 0 };
	struct buf to = { 0 };
	enum err err = ERR_NONE;

	if (rename(join(&from, side, MAP_NAME), join(&to, path, MAP_NAME)) &&
	    errno != ENOENT)
		err = file_error(side, errno, "cannot move the data file");
	CRASH_POINT("compaction_map_moved");
	if (err == ERR_NONE)
		err = sync_both(disk, side, path);
	CRASH_POINT("compaction_half_swapped");
	if (err == ERR_NONE)
		err = disk->rename(disk, join(&from, side, CHECKPOINT_NAME),
				   join(&to, path, CHECKPOINT_NAME));
	CRASH_POINT("compaction_checkpoint_moved");
	if (err == ERR_NONE)
		err = sync_both(disk, side, path);
	buf_fini(&from);
	buf_fini(&to);
	return err;
}

/* ERR_NOTFOUND: no swap was decided. */
static enum err find_decision(struct disk *disk, const char *side)
{
	return flag_file_find(disk, side, CHECKPOINT_NAME);
}

enum err store_compaction_settle(struct disk *disk, const char *path)
{
	struct buf name = { 0 };
	const char *side = join(&name, path, SIDE_NAME);
	enum err err = ERR_NONE;
	struct stat st;

	if (stat(side, &st) == 0) {
		/* What a dead process left may not be durable yet. */
		err = sync_both(disk, side, path);
		if (err == ERR_NONE)
			err = find_decision(disk, side);
		if (err == ERR_NONE && !MUTANT("M91")) {
			PROBE("compaction: an interrupted swap is completed");
			err = side_move(disk, side, path);
		} else if (err == ERR_NOTFOUND) {
			err = side_clear(disk, side);
		}
	}
	buf_fini(&name);
	return err;
}

/* ---- the copy ---- */

/* They get the same handles as in the old file, being opened in its order. */
static int tables_create(const struct store_env *env, MDB_env *mdb)
{
	MDB_txn *txn;
	int rc = mdb_txn_begin(mdb, NULL, 0, &txn);

	for (unsigned i = 0; rc == 0 && i < env->table_count; i++) {
		MDB_dbi table;

		rc = mdb_dbi_open(txn, env->names[i], MDB_CREATE, &table);
		if (rc != 0)
			mdb_txn_abort(txn);
		else
			MUST(table == env->tables[i]);
	}
	errno = 0;
	return rc == 0 ? store_write_code(mdb_txn_commit(txn)) : rc;
}

enum err compaction_side_open(struct store_compaction *compaction)
{
	struct store_env *env = compaction->env;
	struct buf side = { 0 };
	MDB_stat stat;
	enum err err = (enum err)atomic_load(&env->failed);
	int rc;

	if (err != ERR_NONE)
		return err; /* a swap may have been decided */
	join(&side, env->path, SIDE_NAME);
	compaction->side = (char *)side.data;
	err = store_env_make_directory(env->disk, compaction->side);
	if (err == ERR_NONE)
		err = side_clear(env->disk, compaction->side);
	if (err != ERR_NONE)
		return err;
	rc = store_map_open(env, compaction->side, &compaction->mdb);
	if (rc == 0)
		rc = tables_create(env, compaction->mdb);
	if (rc == 0)
		rc = mdb_env_stat(compaction->mdb, &stat);
	if (rc == 0 && stat.ms_psize != env->page_size)
		rc = MDB_INCOMPATIBLE; /* a file from another kind of machine */
	if (rc != 0)
		return compaction_side_error(compaction, rc, "cannot create");
	CRASH_POINT("compaction_begun");
	/* LMDB keeps it mapped, and no other process opens the environment. */
	return remove_file(compaction->side, LOCK_NAME);
}

void compaction_side_drop(struct store_compaction *compaction)
{
	if (compaction->mdb)
		mdb_env_close(compaction->mdb);
	compaction->mdb = NULL;
	if (compaction->side && !compaction->decided &&
	    side_clear(compaction->env->disk, compaction->side) != ERR_NONE)
		LOG_WARN("store: %s: the next start removes the unused copy",
			 compaction->side);
}

/* ---- the swap ---- */

/* A cheap check, before the old file is lost, that no row was missed. */
static enum err compare_counts(struct store_compaction *compaction,
			       MDB_txn *old_txn, MDB_txn *new_txn)
{
	struct store_env *env = compaction->env;

	for (unsigned i = 0; i < env->table_count; i++) {
		MDB_stat had;
		MDB_stat has;

		if (map_stat(env, old_txn, i, &had) != 0 ||
		    mdb_stat(new_txn, env->tables[i], &has) != 0 ||
		    had.ms_entries != has.ms_entries)
			return store_env_error(env, MDB_CORRUPTED,
					       "a table has more or fewer rows "
					       "than it counts");
	}
	return ERR_NONE;
}

/* Step 1. `side` stands for the copy. */
static enum err prepare(struct store_compaction *compaction,
			struct store_env *side, struct store_pin *pin)
{
	struct store_env *env = compaction->env;
	enum err err = ERR_NONE;

	/* No lock is needed: no flush can note a key now. */
	compaction_take_changed(compaction);
	while (err == ERR_NONE && !compaction_is_caught_up(compaction))
		err = compaction_copy(compaction, env->next.txn);
	if (err == ERR_NONE)
		err = store_pin_take(side, pin);
	if (err == ERR_NONE)
		err = compare_counts(compaction, env->next.txn, pin->txn);
	if (err != ERR_NONE)
		return err;
	pin->at = env->next.at;
	store_env_add_tail(side);
	return compaction_side_error(compaction, mdb_env_sync(side->mdb, 1),
				     "sync");
}

/* Steps 2 and 3. */
static enum err publish(struct store_compaction *compaction,
			struct store_env *side, struct store_pin *pin)
{
	enum err err;

	CRASH_POINT("compaction_before_decision");
	err = store_pin_make_durable(side, pin);
	compaction->decided = err != ERR_FULL;
	if (err != ERR_NONE)
		return err;
	CRASH_POINT("compaction_decided");
	return side_move(side->disk, side->path, compaction->env->path);
}

/* Without the room that is allocated after the last page. */
static uint64_t disk_usage(const struct store_env *env, MDB_env *mdb)
{
	MDB_envinfo info;

	MUST(mdb_env_info(mdb, &info) == 0);
	return (info.me_last_pgno + 1) * env->page_size;
}

/* Step 4, under the write lock. The copy has the same rows as the old file. */
static void take_over(struct store_compaction *compaction,
		      const struct store_pin *pin)
{
	struct store_env *env = compaction->env;
	uint64_t dirty = atomic_load(&env->dirty);
	struct store_pin older;

	compaction->status.swapped = true;
	compaction->status.before = disk_usage(env, env->mdb);
	compaction->status.after = disk_usage(env, compaction->mdb);
	store_snapshots_reset(env);
	if (env->counter)
		mdb_txn_abort(env->counter);
	env->counter = NULL;
	store_pin_drop(&env->next);
	mutex_lock(&env->lock);
	MUST(!env->replaced);
	store_readers_drop_idle(env);
	env->replaced = env->mdb;
	env->replaced_users = env->readers + env->copies;
	env->copies = 0;
	env->mdb = compaction->mdb;
	if (env->buffer)
		buffer_rebase(env->buffer, pin->number);
	older = env->durable;
	env->durable = *pin;
	mutex_unlock(&env->lock);
	store_pin_drop(&older);
	compaction->mdb = NULL;
	env->compaction = NULL;
	store_dirty_count(env, pin->number); /* for the pages in use */
	atomic_store(&env->dirty, dirty);
	store_env_add_tail(env);
}

/* False: there is nothing to swap at this checkpoint. */
static bool swap_begin(struct store_env *env)
{
	struct store_compaction *compaction;
	MDB_envinfo info;
	bool begun = false;

	mutex_lock(&env->write_lock);
	compaction = env->compaction;
	if (compaction && compaction->state == COMPACTION_PINNED) {
		MUST(mdb_env_info(env->mdb, &info) == 0);
		begun = compaction->err == ERR_NONE &&
			info.me_last_txnid == env->next.number;
		compaction->state =
			begun ? COMPACTION_SWAPPING : COMPACTION_READY;
	}
	mutex_unlock(&env->write_lock);
	return begun;
}

enum err store_compaction_swap(struct store_env *env, bool *swapped_r)
{
	struct store_compaction *compaction;
	struct store_env side = { .disk = env->disk };
	struct store_pin pin = { 0 };
	enum err err;
	bool lost;

	*swapped_r = false;
	if (!swap_begin(env))
		return ERR_NONE;
	compaction = env->compaction;
	side.path = compaction->side;
	side.mdb = compaction->mdb;
	side.page_size = env->page_size;
	err = prepare(compaction, &side, &pin);
	if (err == ERR_NONE)
		err = publish(compaction, &side, &pin);
	lost = err != ERR_NONE && compaction->decided;
	mutex_lock(&env->write_lock);
	if (err == ERR_NONE)
		take_over(compaction, &pin);
	else
		store_pin_drop(&pin);
	if (lost)
		atomic_store(&env->failed, (int)ERR_IO);
	compaction->err = err;
	compaction->state = err ? COMPACTION_COPYING : COMPACTION_SWAPPED;
	MUST(pthread_cond_broadcast(&env->swap_ended) == 0);
	mutex_unlock(&env->write_lock);
	*swapped_r = err == ERR_NONE;
	return lost ? ERR_IO : ERR_NONE;
}

void store_compaction_unpinned(struct store_env *env)
{
	mutex_lock(&env->write_lock);
	if (env->compaction && env->compaction->state == COMPACTION_PINNED)
		env->compaction->state = COMPACTION_READY;
	mutex_unlock(&env->write_lock);
}

/* ---- holding flushes back; all under the write lock ---- */

void store_compaction_pinned(struct store_env *env)
{
	if (env->compaction && env->compaction->state == COMPACTION_READY)
		env->compaction->state = COMPACTION_PINNED;
}

bool store_compaction_holds_flushes(const struct store_env *env)
{
	return env->compaction &&
	       (env->compaction->state == COMPACTION_PINNED ||
		env->compaction->state == COMPACTION_SWAPPING);
}

void store_compaction_await_swap(struct store_env *env)
{
	pthread_mutex_t *lock = &env->write_lock;

	while (env->compaction && env->compaction->state == COMPACTION_SWAPPING)
		/* tidy: allow pthread_cond_wait: for a few syncs */
		MUST(pthread_cond_wait(&env->swap_ended, lock) == 0);
}

/* ---- the old file ---- */

bool store_env_close_replaced(struct store_env *env)
{
	MDB_env *mdb = NULL;
	bool unused;

	mutex_lock(&env->lock);
	unused = env->replaced_users == 0;
	if (unused) {
		mdb = env->replaced;
		env->replaced = NULL;
	}
	mutex_unlock(&env->lock);
	if (mdb)
		mdb_env_close(mdb);
	return unused;
}

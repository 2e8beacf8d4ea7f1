/*
 * Writing the write buffer to LMDB (flush.h). All that writes to the map is
 * here, and runs under the environment's write lock.
 */
#include "store/tables/flush.h"

#include <errno.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/threads/mutex.h"
#include "store/tables/buffer.h"
#include "store/tables/compaction_impl.h"
#include "store/tables/deaths.h"
#include "store/tables/env_impl.h"
#include "store/tables/layout.h"

/* A buffer is at most this part of the map, so the fill lags by no more. */
#define MAP_PARTS 256

/* The most that a flush adds to the file: for each row, and once. */
#define PAGES_PER_ROW 4
#define PAGES_PER_FLUSH 256

/* On a full disk, commits wait once the buffer has this many bytes. */
#define OVERFLOW_MAX ((size_t)32 * 1024 * 1024)

/* ---- one LMDB transaction ---- */

/* What the last durable checkpoint needs must not be written again. */
static void must_be_pinned(struct store_env *env)
{
	mutex_lock(&env->lock);
	MUST(env->durable.txn);
	MUST(mdb_txn_id(env->durable.txn) == env->durable.number);
	mutex_unlock(&env->lock);
}

enum err store_map_begin(struct store_env *env, MDB_txn **txn_r)
{
	enum err err = (enum err)atomic_load(&env->failed);

	if (err != ERR_NONE)
		return err;
	must_be_pinned(env);
	atomic_store(&env->map_full, false);
	store_snapshots_reset(env);
	return store_env_error(env, mdb_txn_begin(env->mdb, NULL, 0, txn_r),
			       "cannot begin a write transaction");
}

enum err store_map_commit(struct store_env *env, MDB_txn *txn)
{
	uint64_t number = mdb_txn_id(txn);
	enum err err;

	errno = 0;
	err = store_env_error(env, store_write_code(mdb_txn_commit(txn)),
			      "commit");
	if (err == ERR_NONE)
		store_dirty_count(env, number);
	if (err == ERR_IO)
		atomic_store(&env->failed, (int)err);
	return err;
}

/* ---- the flush ---- */

static int write_row(MDB_cursor *cursor, const struct buffer_row *row)
{
	MDB_val key = store_val_of(buffer_row_key(row));
	struct slice value = SLICE_NONE;
	enum buffer_found found = buffer_row_value(row, BUFFER_NEWEST, &value);
	MDB_val data = store_val_of(value);
	int rc;

	if (found == BUFFER_VALUE)
		return mdb_cursor_put(cursor, &key, &data, 0);
	if (found == BUFFER_UNCHANGED || !buffer_row_in_base(row))
		return 0;
	rc = mdb_del(mdb_cursor_txn(cursor), mdb_cursor_dbi(cursor), &key,
		     NULL);
	/* A row that was found before is lost only in a damaged tree. */
	return rc == MDB_NOTFOUND ? MDB_CORRUPTED : rc;
}

static int write_table(struct store_env *env, MDB_txn *txn, unsigned table)
{
	const struct buffer_row *row =
		buffer_seek(env->buffer, table, SLICE_NONE);
	MDB_cursor *cursor;
	int rc;

	if (row == NULL)
		return 0;
	rc = mdb_cursor_open(txn, env->tables[table], &cursor);
	if (rc != 0)
		return rc;
	for (; row != NULL && rc == 0; row = buffer_row_next(row)) {
		store_compaction_note(env, table, buffer_row_key(row));
		rc = write_row(cursor, row);
	}
	mdb_cursor_close(cursor);
	return rc;
}

static enum err check_pages(struct store_env *env)
{
	int rc;

	store_snapshots_reset(env); /* one that has met damage stays failed */
	rc = store_counter_begin(env);
	if (rc == 0)
		rc = store_layout_check_flush(env);
	if (rc != 0)
		return store_env_error(env, rc, "a page that is to be written");
	return store_check_own_tables(env, env->counter);
}

static enum err write_tables(struct store_env *env)
{
	MDB_txn *txn = NULL;
	enum err err = check_pages(env);
	int rc = 0;

	if (err == ERR_NONE)
		err = store_map_begin(env, &txn);
	if (err != ERR_NONE)
		return err;
	errno = 0;
	for (unsigned i = 0; rc == 0 && i < env->table_count; i++)
		rc = store_write_code(write_table(env, txn, i));
	if (rc != 0) {
		mdb_txn_abort(txn);
		return store_env_error(env, rc, "cannot write a row");
	}
	CRASH_POINT("flush_before_commit");
	err = store_map_commit(env, txn);
	CRASH_POINT("flush_after_commit");
	if (err == ERR_NONE)
		store_env_add_tail(env);
	return err;
}

/*
 * After a crash the flushes fall at other log indexes, so all since the same
 * checkpoint count as one place. A count that cannot be written is no reason
 * to keep the rows in memory.
 */
static enum err write_watched(struct store_env *env)
{
	struct store_position at;
	enum err err;

	if (env->deaths == NULL)
		return write_tables(env);
	store_checkpoint_last(env, &at);
	if (deaths_enter(env->deaths, STORE_FLUSH_PLACE | at.index) != ERR_NONE)
		PROBE("store: a flush is not watched");
	err = write_tables(env);
	if (deaths_leave(env->deaths) != ERR_NONE)
		PROBE("store: a flush is not watched");
	return err;
}

void store_gaps_forget(struct store_env *env)
{
	for (unsigned i = 0; i < env->table_count; i++) {
		mem_free(env->gaps[i]);
		env->gaps[i] = NULL;
	}
}

enum err store_buffer_flush(struct store_env *env)
{
	struct buffer *buffer = env->buffer;
	enum err err;

	if (buffer == NULL)
		return ERR_NONE;
	err = buffer_size(buffer).rows > 0 ? write_watched(env) : ERR_NONE;
	atomic_store(&env->disk_full,
		     err == ERR_FULL && !store_env_map_is_full(env));
	env->flush_retry_at = buffer_size(buffer).bytes + STORE_BUFFER_MAX;
	if (err != ERR_NONE)
		return err;
	mutex_lock(&env->lock);
	env->buffer = NULL;
	mutex_unlock(&env->lock);
	buffer_set_flushed(buffer);
	atomic_store(&env->buffered, 0);
	buffer_unref(&buffer);
	store_gaps_forget(env);
	return ERR_NONE;
}

enum err store_env_flush(struct store_env *env)
{
	enum err err;

	mutex_lock(&env->write_lock);
	store_compaction_await_swap(env);
	err = store_buffer_flush(env);
	mutex_unlock(&env->write_lock);
	return err;
}

/* ---- when ---- */

bool store_buffer_is_large(struct store_env *env)
{
	struct buffer_size size;

	if (env->buffer == NULL)
		return false;
	size = buffer_size(env->buffer);
	if (store_env_lacks_space(env))
		return size.bytes >= env->flush_retry_at ||
		       size.bytes >= OVERFLOW_MAX;
	return size.bytes >= TUNED(store_buffer, STORE_BUFFER_MAX) ||
	       size.bytes >= env->map_size / MAP_PARTS ||
	       size.deletions >= STORE_BUFFER_DELETIONS_MAX;
}

bool store_buffer_fits(struct store_env *env)
{
	struct buffer_size size = buffer_size(env->buffer);
	MDB_envinfo info;
	uint64_t pages;

	MUST(mdb_env_info(env->mdb, &info) == 0);
	pages = info.me_last_pgno + PAGES_PER_FLUSH + size.rows * PAGES_PER_ROW;
	return pages * env->page_size + 2 * size.bytes <= env->map_size;
}

bool store_buffer_may_overflow(struct store_env *env, enum err err)
{
	return err == ERR_FULL && store_env_lacks_space(env) &&
	       buffer_size(env->buffer).bytes < OVERFLOW_MAX &&
	       store_buffer_fits(env);
}

bool store_env_lacks_space(const struct store_env *env)
{
	return atomic_load(&env->disk_full);
}

void store_env_count_deaths(struct store_env *env, struct deaths *deaths)
{
	mutex_lock(&env->write_lock);
	env->deaths = deaths;
	mutex_unlock(&env->write_lock);
}

bool store_env_was_recovered(const struct store_env *env)
{
	return env->put_back;
}

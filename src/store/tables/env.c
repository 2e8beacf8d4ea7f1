/*
 * Opening and closing an LMDB environment.
 *
 * The happy path: the checkpoint puts the metas back (checkpoint.c), LMDB maps
 * the file, the state found is pinned, and then one write transaction opens all
 * tables. Nothing else opens a table: a handle from a read transaction dies
 * with it.
 *
 * Failures: what LMDB calls damage is ERR_CORRUPT and concerns this group only;
 * a failed write or fsync is ERR_IO and sticks to the environment. A wrong
 * argument to LMDB is a bug of ours and panics.
 */
#include "store/tables/env.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/tables/buffer.h"
#include "store/tables/compaction_impl.h"
#include "store/tables/env_impl.h"
#include "store/tables/flush.h"
#include "store/tables/check.h"
#include "store/tables/env_files.h"
#include "store/tables/guard.h"
#include "store/tables/map_cursor.h"

/* Beside the caller's readers: two pins, the counter, a copy, a compaction. */
#define READERS_OWN 5

/* Damage in one environment parks one group: it is logged once, not a row. */
static enum err env_damaged(struct store_env *env, int rc, const char *what)
{
	if (!atomic_exchange(&env->damaged, true))
		LOG_ERROR("store: %s is damaged: %s: %s", env->path, what,
			  rc == MAP_BAD_ROW ? "wrong checksum in a row"
					    : mdb_strerror(rc));
	return ERR_CORRUPT;
}

enum err store_env_error(struct store_env *env, int rc, const char *what)
{
	switch (rc) {
	case MDB_SUCCESS:
		return ERR_NONE;
	case MDB_CORRUPTED:
	case MDB_PAGE_NOTFOUND:
	case MDB_INVALID:
	case MDB_VERSION_MISMATCH:
	case MDB_INCOMPATIBLE:
	case MDB_CURSOR_FULL:
	case MDB_PAGE_FULL:
	case MDB_NOTFOUND: /* of a row that must exist */
	case MDB_KEYEXIST:
	case MDB_BAD_TXN: /* it has met a damaged page before */
	case MAP_BAD_ROW:
		return env_damaged(env, rc, what);
	case MDB_MAP_FULL:
	case MDB_TXN_FULL:
		atomic_store(&env->map_full, true);
		return ERR_FULL;
	case ENOSPC:
	case EDQUOT:
		return ERR_FULL;
	case MDB_READERS_FULL:
		return ERR_BUSY;
	case MDB_BAD_RSLOT:
	case MDB_BAD_DBI:
	case MDB_BAD_VALSIZE:
	case MDB_DBS_FULL:
	case ENOMEM:
		PANIC("store: %s: %s: %s", env->path, what, mdb_strerror(rc));
	default:
		LOG_ERROR("store: %s: %s: %s", env->path, what,
			  mdb_strerror(rc));
		return ERR_IO;
	}
}

int store_write_code(int rc)
{
	return rc == EIO && errno != EIO ? ENOSPC : rc;
}

/* LMDB's own assertions end like ours, except in a guarded read. */
static void env_assert(MDB_env *mdb unused_arg, const char *text)
{
	store_guard_escape();
	PANIC("lmdb: %s", text);
}

static enum err sync_parent(struct disk *disk, const char *path)
{
	char *parent = mem_dup(path, strlen(path));
	char *slash = strrchr(parent, '/');
	enum err err;

	if (slash)
		*slash = '\0';
	err = disk->sync_dir(disk, !slash            ? "."
				   : slash == parent ? "/"
						     : parent);
	mem_free(parent);
	return err;
}

enum err store_env_make_directory(struct disk *disk, const char *path)
{
	enum err err = disk->mkdir(disk, path);

	if (err != ERR_NONE && err != ERR_EXISTS)
		return err;
	/* It is LMDB's, so it is real even where `disk` is an image. */
	if (mkdir(path, 0700) != 0 && errno != EEXIST) {
		LOG_ERROR("store: %s: cannot create the directory: %s", path,
			  strerror(errno));
		return errno == ENOSPC || errno == EDQUOT ? ERR_FULL : ERR_IO;
	}
	/* One that is there may come from a process that died right here. */
	return sync_parent(disk, path);
}

/*
 * A file that lost its tail would end the process by SIGBUS at the first read
 * behind its end. Holes read as zeroes, which LMDB knows to be no pages. Pages
 * that were allocated and freed by one transaction are never written, so a
 * short file alone is no damage.
 */
static enum err env_fill_tail(struct store_env *env)
{
	struct stat st;
	MDB_envinfo info;
	off_t end;
	int fd;

	if (mdb_env_info(env->mdb, &info) || mdb_env_get_fd(env->mdb, &fd))
		PANIC("store: %s: cannot query the LMDB environment",
		      env->path);
	end = (off_t)((info.me_last_pgno + 1) * env->page_size);
	if (fstat(fd, &st) != 0)
		return store_env_error(env, errno, "fstat");
	if (st.st_size < end && ftruncate(fd, end) != 0)
		return store_env_error(env, errno, "ftruncate");
	return ERR_NONE;
}

/*
 * A damaged page may lead to a place behind itself: 64 KiB to a row, as much to
 * the end of its key, and a value. Where there is no file that is a SIGBUS;
 * zeroes are a row whose checksum is wrong.
 */
#define TAIL_SIZE (128 * 1024 + STORE_VALUE_MAX)

/* Allocated after the last page: this part of the file, within these limits. */
#define HEADROOM_PARTS 16
#define HEADROOM_MIN ((uint64_t)256 * 1024)
#define HEADROOM_MAX ((uint64_t)16 * 1024 * 1024)

/* True: at least half of it is there, which takes no space if it was before. */
static bool add_headroom(int fd, uint64_t used, uint64_t map_size)
{
	uint64_t size = used / HEADROOM_PARTS;

	if (size < HEADROOM_MIN)
		size = HEADROOM_MIN;
	if (size > HEADROOM_MAX)
		size = HEADROOM_MAX;
	return used + size <= map_size &&
	       (posix_fallocate(fd, (off_t)used, (off_t)size) == 0 ||
		posix_fallocate(fd, (off_t)used, (off_t)size / 2) == 0);
}

bool store_env_has_headroom(const struct store_env *env)
{
	return atomic_load(&env->has_headroom) && !store_env_lacks_space(env);
}

void store_env_add_tail(struct store_env *env)
{
	struct stat st;
	MDB_envinfo info;
	uint64_t end;
	int fd;

	if (mdb_env_info(env->mdb, &info) || mdb_env_get_fd(env->mdb, &fd))
		PANIC("store: %s: cannot query the LMDB environment",
		      env->path);
	end = (info.me_last_pgno + 1) * env->page_size + TAIL_SIZE;
	atomic_store(&env->has_headroom,
		     add_headroom(fd, end - TAIL_SIZE, info.me_mapsize));
	if (end > info.me_mapsize)
		end = info.me_mapsize;
	if (fstat(fd, &st) == 0 && (uint64_t)st.st_size < end &&
	    ftruncate(fd, (off_t)end) != 0)
		PROBE("store: a map has no tail");
}

/* The layout of lock.mdb: a cache line for each reader, after a header. */
#define LOCK_SLOT_SIZE 64
#define LOCK_HEADER_SLOTS 4

/*
 * LMDB writes to its lock file through a mapping. On a full disk, a hole in
 * that file would be a SIGBUS. Returns an errno.
 */
static int allocate_lock_file(const char *directory, unsigned readers)
{
	off_t size = (off_t)(readers + LOCK_HEADER_SLOTS) * LOCK_SLOT_SIZE;
	struct buf path = { 0 };
	struct stat st;
	int fd;
	int rc;

	buf_printf(&path, "%s/lock.mdb", directory);
	fd = open(buf_cstr(&path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	rc = fd < 0 ? errno : 0;
	buf_fini(&path);
	if (fd < 0)
		return rc;
	if (fstat(fd, &st) != 0 || st.st_blocks * S_BLKSIZE < size)
		rc = posix_fallocate(fd, 0, size);
	close(fd);
	return rc;
}

static int map_open(const struct store_env *env, const char *path,
		    unsigned flags, MDB_env **mdb_r)
{
	unsigned readers = env->max_readers + READERS_OWN;
	int rc = mdb_env_create(mdb_r);

	if (rc == 0 && !(flags & MDB_RDONLY))
		rc = allocate_lock_file(path, readers);
	if (rc != 0)
		return rc;
	MUST(mdb_env_set_mapsize(*mdb_r, env->map_size) == 0);
	MUST(mdb_env_set_maxreaders(*mdb_r, readers) == 0);
	MUST(mdb_env_set_maxdbs(*mdb_r, env->table_max) == 0);
	MUST(mdb_env_set_assert(*mdb_r, env_assert) == 0);
	errno = 0;
	flags |= MDB_NOTLS | MDB_NORDAHEAD; /* see read_ahead.h */
	return store_write_code(mdb_env_open(*mdb_r, path, flags, 0600));
}

int store_map_open(const struct store_env *env, const char *path,
		   MDB_env **mdb_r)
{
	return map_open(env, path, MDB_NOSYNC, mdb_r);
}

static enum err env_map(struct store_env *env,
			const struct store_env_options *options)
{
	MDB_envinfo info;
	MDB_stat stat;
	int dead;
	int rc = store_map_open(env, env->path, &env->mdb);

	/* No PANIC: three deaths here would pass for a damaged state. */
	if (rc == ENOMEM) {
		LOG_ERROR("store: %s: no address space for a map of %llu MiB; "
			  "lower store.map_size, or raise the limit on virtual "
			  "memory (ulimit -v, LimitAS=)",
			  env->path,
			  (unsigned long long)options->map_size >> 20);
		return ERR_LIMIT;
	}
	if (rc == 0)
		rc = mdb_reader_check(env->mdb, &dead);
	if (rc == 0)
		rc = mdb_env_stat(env->mdb, &stat);
	if (rc != 0)
		return store_env_error(env, rc, "open");
	env->page_size = stat.ms_psize;
	MUST(mdb_env_info(env->mdb, &info) == 0);
	env->map_size = info.me_mapsize;
	return env_fill_tail(env);
}

/* Pages in use of one table; LMDB keeps the numbers, nothing is walked. */
static uint64_t table_pages(const struct store_env *env, unsigned table)
{
	MDB_stat stat;

	if (map_stat(env, env->counter, table, &stat) != 0)
		return 0; /* the transaction has failed: its commit tells */
	return stat.ms_branch_pages + stat.ms_leaf_pages +
	       stat.ms_overflow_pages;
}

static enum err env_open_tables(struct store_env *env,
				const struct store_env_options *options)
{
	MDB_txn *txn = NULL;
	enum err err = store_map_begin(env, &txn);
	int rc = 0;

	if (err != ERR_NONE)
		return err;
	for (unsigned i = 0; rc == 0 && i < options->table_count; i++)
		rc = mdb_dbi_open(txn, options->tables[i], MDB_CREATE,
				  &env->tables[i]);
	if (rc != 0) {
		mdb_txn_abort(txn);
		return store_env_error(env, rc, "cannot open a table");
	}
	env->table_count = options->table_count;
	return store_map_commit(env, txn);
}

static struct store_env *env_new(const struct store_env_options *options)
{
	struct store_env *env = mem_zalloc(1, sizeof(*env));

	MUST(options->table_count <= STORE_TABLES_MAX);
	store_guard_install();
	env->path = mem_dup(options->path, strlen(options->path));
	env->disk = options->disk;
	for (unsigned i = 0; i < options->table_count; i++)
		env->names[i] = options->tables[i];
	env->table_max = options->table_count;
	env->map_size = options->map_size;
	env->max_readers = options->max_readers;
	env->synced = options->synced;
	env->synced_arg = options->synced_arg;
	env->journal = journal_new();
	list_init(&env->idle);
	/* tidy: allow mutex_init: see `lock` in env_impl.h */
	mutex_init(&env->lock);
	/* tidy: allow mutex_init: a snapshot for a peer flushes too */
	mutex_init(&env->write_lock);
	MUST(pthread_cond_init(&env->swap_ended, NULL) == 0);
	return env;
}

enum err store_env_open(const struct store_env_options *options,
			struct store_env **env_r)
{
	struct store_env *env = env_new(options);
	enum err err = store_env_make_directory(env->disk, env->path);

	if (err == ERR_NONE)
		err = store_compaction_settle(env->disk, env->path);
	if (err == ERR_NONE)
		err = store_checkpoint_recover(env, options->clean);
	if (err == ERR_NONE)
		err = env_map(env, options);
	if (err == ERR_NONE)
		err = store_checkpoint_start(env);
	if (err == ERR_NONE)
		err = store_check_own_tables(env, env->durable.txn);
	if (err == ERR_NONE)
		err = env_open_tables(env, options);
	if (err == ERR_NONE)
		store_checkpoint_prepare(env);
	if (err == ERR_NONE)
		store_env_add_tail(env); /* not before the first checkpoint */
	else
		store_env_close(&env);
	*env_r = env;
	return err;
}

static int env_find_tables(struct store_env *env)
{
	MDB_txn *txn;
	MDB_stat stat;
	int rc = mdb_txn_begin(env->mdb, NULL, MDB_RDONLY, &txn);

	if (rc != 0)
		return rc;
	MUST(mdb_env_stat(env->mdb, &stat) == 0);
	env->page_size = stat.ms_psize;
	rc = store_check_own_table(txn, MAP_MAIN_TABLE, 0);
	for (unsigned i = 0; rc == 0 && i < env->table_max; i++) {
		env->tables[i] = MAP_NO_TABLE;
		rc = mdb_dbi_open(txn, env->names[i], 0, &env->tables[i]);
		if (rc == MDB_NOTFOUND)
			rc = 0;
	}
	if (rc != 0) {
		mdb_txn_abort(txn);
		return rc;
	}
	env->table_count = env->table_max;
	return mdb_txn_commit(txn); /* keeps the handles */
}

enum err store_env_open_read_only(const struct store_env_options *options,
				  struct store_env **env_r)
{
	struct store_env *env = env_new(options);
	enum err err;
	int rc;

	env->map_size = STORE_VALUE_MAX; /* LMDB raises it to what is in use */
	rc = map_open(env, env->path, MDB_RDONLY | MDB_NOLOCK, &env->mdb);
	if (rc == 0)
		rc = env_find_tables(env);
	/* EBADF: LMDB has tried to initialise an empty file. */
	err = rc == ENOENT || rc == EBADF ? ERR_NOTFOUND
					  : store_env_error(env, rc, "open");
	if (err != ERR_NONE)
		store_env_close(&env);
	*env_r = env;
	return err;
}

static void close_files(struct store_env *env)
{
	MUST(env->readers == 0);
	MUST(store_env_close_replaced(env));
	if (env->counter)
		mdb_txn_abort(env->counter);
	env->counter = NULL;
	store_checkpoint_stop(env);
	if (env->mdb)
		mdb_env_close(env->mdb);
	env->mdb = NULL;
	buffer_unref(&env->buffer);
	store_gaps_forget(env);
}

bool store_env_release(struct store_env *env)
{
	bool unused;

	mutex_lock(&env->write_lock);
	mutex_lock(&env->lock);
	env->released = true;
	store_readers_drop_idle(env);
	unused = env->readers == 0 && env->copies == 0 &&
		 env->replaced_users == 0 && env->compactions == 0;
	mutex_unlock(&env->lock);
	if (unused) {
		atomic_store(&env->failed, (int)ERR_UNAVAILABLE);
		close_files(env);
	}
	mutex_unlock(&env->write_lock);
	return unused;
}

void store_env_close(struct store_env **envp)
{
	struct store_env *env = *envp;

	*envp = NULL;
	MUST(!env->writer.mdb);
	store_readers_drop_idle(env);
	close_files(env);
	MUST(pthread_cond_destroy(&env->swap_ended) == 0);
	mutex_fini(&env->write_lock);
	mutex_fini(&env->lock);
	journal_free(&env->journal);
	mem_free(env->path);
	mem_free(env);
}

void store_env_fill(struct store_env *env, uint64_t *used_r, uint64_t *size_r)
{
	*used_r = atomic_load(&env->used);
	*size_r = env->map_size;
}

bool store_env_map_is_full(const struct store_env *env)
{
	return atomic_load(&env->map_full);
}

bool store_env_is_damaged(const struct store_env *env)
{
	return atomic_load(&env->damaged);
}

void store_env_get_damage(struct store_env *env, struct store_damage *damage_r)
{
	mutex_lock(&env->lock);
	*damage_r = env->damage;
	mutex_unlock(&env->lock);
}

enum err store_env_copy(struct store_env *env, int fd)
{
	enum err err = store_env_flush(env);
	MDB_env *mdb;
	int rc;

	/* LMDB's copy runs a thread of its own, so it cannot be guarded. */
	if (err == ERR_NONE)
		err = store_env_check_structure(env);
	if (err != ERR_NONE)
		return err;
	mutex_lock(&env->lock);
	mdb = env->released ? NULL : env->mdb;
	env->copies += mdb != NULL;
	mutex_unlock(&env->lock);
	if (!mdb)
		return ERR_UNAVAILABLE;
	map_allow_read_ahead(env, mdb, true);
	rc = mdb_env_copyfd2(mdb, fd, MDB_CP_COMPACT);
	map_allow_read_ahead(env, mdb, false);
	mutex_lock(&env->lock);
	if (mdb == env->mdb)
		env->copies--;
	else
		env->replaced_users--;
	mutex_unlock(&env->lock);
	return store_env_error(env, rc, "copy");
}

/*
 * What a commit dirtied: a page that is changed is copied, and the old one
 * goes to the list of freed pages that LMDB keeps under the number of the
 * transaction (table 0, as mdb_stat(1) prints it; the first word is the
 * count). New pages show as growth of the tables.
 */
static uint64_t freed_pages(struct store_env *env, uint64_t number)
{
	MDB_val key = { sizeof(number), &number };
	MDB_val data;
	MDB_cursor *cursor;
	size_t count = 0;

	_Static_assert(sizeof(size_t) == sizeof(uint64_t), "keys of table 0");
	if (mdb_cursor_open(env->counter, 0, &cursor) != 0)
		return 0;
	if (mdb_cursor_get(cursor, &key, &data, MDB_SET) == 0 &&
	    data.mv_size >= sizeof(count))
		memcpy(&count, data.mv_data, sizeof(count));
	mdb_cursor_close(cursor);
	return count;
}

int store_counter_begin(struct store_env *env)
{
	int rc;

	if (env->counter_is_open)
		return 0;
	if (env->counter)
		rc = mdb_txn_renew(env->counter);
	else
		rc = mdb_txn_begin(env->mdb, NULL, MDB_RDONLY, &env->counter);
	if (rc != 0)
		return rc;
	env->counter_is_open = true;
	mutex_lock(&env->lock);
	env->newest = mdb_txn_id(env->counter);
	mutex_unlock(&env->lock);
	return 0;
}

void store_dirty_count(struct store_env *env, uint64_t number)
{
	uint64_t pages = 0;
	uint64_t live = 2; /* the metas */
	bool written;
	uint64_t before = atomic_load(&env->used) / env->page_size;

	if (store_counter_begin(env) != 0)
		return; /* only the moment of the next checkpoint suffers */
	written = mdb_txn_id(env->counter) == number;
	for (unsigned i = 0; i < env->table_count; i++)
		live += table_pages(env, i);
	if (written) /* else the transaction changed nothing */
		pages = freed_pages(env, number) + 1; /* and the meta */
	if (written && live > before)
		pages += live - before;
	atomic_store(&env->used, live * env->page_size);
	atomic_fetch_add(&env->dirty, pages * env->page_size);
}

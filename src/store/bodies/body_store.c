/*
 * Opening and closing the body store, and what its parts share.
 *
 * The happy path: the index comes back from its checkpoint, the segments tell
 * what it does not know, and then the store answers.
 *
 * Failures: an index that is damaged, or that has ended the process three times
 * while it was opened, is thrown away and made again. While the store runs, a
 * failed write or fsync of a segment ends the process (libraft.md R5); damage
 * in the index parks the store and leaves a mark, until it is rebuilt
 * (index_rebuild.h).
 */
#include "store/bodies/body.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"
#include "store/flag_file.h"
#include "store/tables/checkpoint.h"
#include "store/tables/deaths.h"

#define SEGMENT_SIZE_DEFAULT (64u * 1024 * 1024)
#define SEGMENT_SIZE_MIN (256u * 1024) /* a batch of one must fit */
#define FILES_DEFAULT 256

/*
 * A body takes about 100 bytes of the index, and 200 with its hold and a
 * segment of its own. The least map thus fits 300 million bodies.
 */
#define INDEX_MAP_MIN ((uint64_t)64 << 30)
#define INDEX_MAP_GROWTH 4

/* The writer, the indexer, and slack, beside the caller's readers. */
#define READERS_OWN 4

#define MARK_NAME "index.bad" /* in the directory of the segments */

/* ---- tasks of our own ---- */

void body_background_begin(struct body_store *store)
{
	mutex_lock(&store->lock);
	store->background++;
	mutex_unlock(&store->lock);
}

void body_background_end(struct body_store *store)
{
	mutex_lock(&store->lock);
	MUST(store->background > 0);
	if (--store->background == 0)
		MUST(pthread_cond_broadcast(&store->quiet) == 0);
	mutex_unlock(&store->lock);
}

static void background_wait(struct body_store *store)
{
	mutex_lock(&store->lock);
	while (store->background > 0)
		/* tidy: allow pthread_cond_wait: at close only, which blocks */
		MUST(pthread_cond_wait(&store->quiet, &store->lock) == 0);
	mutex_unlock(&store->lock);
}

/* ---- errors ---- */

/* The next start makes the index again. */
static void mark_index_bad(struct body_store *store)
{
	enum err err = flag_file_set(store->disk, store->path, MARK_NAME);

	LOG_ERROR("%s: the body index is damaged: %s", store->path,
		  err == ERR_NONE ? "it will be rebuilt" : err_text(err));
}

void body_store_check_volume(struct body_store *store)
{
	if (store->check_volume != NULL)
		store->check_volume(store->volume_arg);
}

static void writing_failed(struct body_store *store)
{
	body_store_check_volume(store);
	atomic_fetch_add(&store->io_errors, 1);
	if (atomic_exchange(&store->failed, (int)ERR_IO) != ERR_NONE)
		return;
	if (store->fail == NULL)
		fail_stop("%s: cannot write message bodies; check the disk",
			  store->path);
	store->fail(store->fail_arg);
}

enum err body_store_error(struct body_store *store, enum err err)
{
	/* A client would take these two for answers about its mailbox. */
	if (err == ERR_NOTFOUND || err == ERR_EXISTS) {
		body_store_check_volume(store);
		LOG_ERROR("%s: cannot write: a file %s; check whether another "
			  "program changes this directory",
			  store->path, err_text(err));
		return ERR_UNAVAILABLE;
	}
	if (err == ERR_FULL) {
		atomic_fetch_add(&store->full_errors, 1);
		body_store_doubt_space(store);
	}
	if (err == ERR_IO)
		writing_failed(store);
	if (err == ERR_CORRUPT && !atomic_exchange(&store->index_bad, true)) {
		atomic_store(&store->parked, true);
		mark_index_bad(store);
	}
	return err;
}

enum err body_store_refusal(struct body_store *store)
{
	enum err err = (enum err)atomic_load(&store->failed);

	if (err == ERR_NONE && atomic_load(&store->parked))
		err = ERR_UNAVAILABLE;
	return err;
}

void body_store_allow_packing(struct body_store *store)
{
	if (!body_packs(store))
		atomic_store(&store->packs, true);
}

void body_store_allow_splitting(struct body_store *store)
{
	atomic_store(&store->splits, true);
}

void body_store_park(struct body_store *store)
{
	atomic_store(&store->parked, true);
}

void body_store_caught_up(struct body_store *store, bool caught_up)
{
	atomic_store(&store->caught_up, caught_up);
}

/* ---- segments ---- */

void body_segment_remove(struct body_store *store, uint64_t segment)
{
	struct disk *disk = store->disk;
	struct buf path = { 0 };
	enum err err;

	body_files_forget(&store->files, segment);
	err = disk->unlink(disk,
			   body_segment_path(store->path, segment, &path));
	if (err == ERR_NOTFOUND)
		err = disk->unlink(
			disk, segment_leaf_path(store->path, segment, &path));
	if (err != ERR_NONE && err != ERR_NOTFOUND) {
		LOG_WARN("%s: cannot remove: %s", (char *)path.data,
			 err_text(err));
		atomic_store(&store->has_strays, true);
	}
	buf_fini(&path);
}

enum err body_current_new(struct body_store *store, uint64_t size,
			  struct body_current *current_r)
{
	struct disk *disk = store->disk;
	struct buf path = { 0 };
	struct body_current new = {
		.open = true,
		.segment = atomic_fetch_add(&store->next_segment, 1),
		.size = size,
	};
	enum err err = disk->open(
		disk, body_segment_path(store->path, new.segment, &path),
		DISK_NEW, &new.fd);

	buf_fini(&path);
	body_store_check_volume(store);
	if (err != ERR_NONE)
		return err;
	err = disk->allocate(disk, new.fd, new.size);
	if (err == ERR_NONE)
		err = disk->sync(disk, new.fd);
	if (err == ERR_NONE)
		err = disk->sync_dir(disk, store->path);
	if (err == ERR_NONE) {
		*current_r = new;
		return ERR_NONE;
	}
	disk->close(disk, new.fd);
	body_segment_remove(store, new.segment);
	return err;
}

void body_current_close(struct body_store *store, struct body_current *current,
			bool trim)
{
	struct disk *disk = store->disk;
	enum err err = ERR_NONE;
	uint64_t size = 0;

	if (!current->open)
		return;
	current->open = false;
	if (trim)
		err = disk->size(disk, current->fd, &size);
	if (size > current->end) /* zeroes must not hide a truncation */
		err = disk->truncate(disk, current->fd, current->end);
	disk->close(disk, current->fd);
	if (err != ERR_NONE)
		LOG_WARN("%s: cannot free the unused space of a segment: %s",
			 store->path, err_text(err));
	if (trim && current->end == 0)
		body_segment_remove(store, current->segment);
}

/* ---- where a body is ---- */

/* What is pending says of it: true and `*err_r`, or nothing. */
static bool locate_pending(struct body_store *store, const struct sha256 *hash,
			   struct body_place *place_r, enum err *err_r)
{
	const struct pending_body *body;

	mutex_lock(&store->lock);
	body = body_pending_find(&store->fresh, hash);
	if (!body)
		body = body_pending_find(&store->indexing, hash);
	if (body) {
		*place_r = body->place;
		*err_r = body->dropped || body->place.damaged ? ERR_MISSING_BODY
							      : ERR_NONE;
	}
	mutex_unlock(&store->lock);
	return body != NULL;
}

/*
 * What is indexed leaves the pending rows after the commit, so who finds
 * nothing there finds it in a snapshot begun afterwards.
 */
static enum err locate(struct body_store *store, const struct sha256 *hash,
		       struct body_place *place_r)
{
	struct store_txn *txn;
	bool found;
	enum err err;

	if (locate_pending(store, hash, place_r, &err))
		return err;
	if (atomic_load(&store->index_absent))
		return ERR_UNAVAILABLE; /* the body must not count as lost */
	err = store_read_begin(store->index, &txn);
	if (err != ERR_NONE)
		return err;
	found = body_index_find(txn, hash, place_r);
	err = store_txn_error(txn);
	store_end(&txn);
	if (err != ERR_NONE)
		return body_store_error(store, err);
	return found && !place_r->damaged ? ERR_NONE : ERR_MISSING_BODY;
}

enum err body_locate(struct body_store *store, const struct sha256 *hash,
		     struct body_place *place_r)
{
	enum err err = locate(store, hash, place_r);

	return !err && body_gaps_cover(store, place_r) ? ERR_MISSING_BODY : err;
}

/* ---- opening ---- */

static struct body_store *store_new(const struct body_options *options)
{
	struct body_store *store = mem_zalloc(1, sizeof(*store));
	struct buf index = { 0 };

	store->path = mem_dup(options->path, strlen(options->path));
	if (options->index_path)
		buf_add_str(&index, options->index_path);
	else
		buf_printf(&index, "%s/index", options->path);
	store->index_path = mem_dup(index.data, index.len);
	buf_fini(&index);
	store->disk = options->disk;
	store->client_disk =
		options->client_disk ? options->client_disk : options->disk;
	store->upload_files_max =
		options->upload_files ? options->upload_files : FILES_DEFAULT;
	store->writer = options->writer;
	store->pool = options->pool;
	store->segment_size = options->segment_size ? options->segment_size
						    : SEGMENT_SIZE_DEFAULT;
	MUST(store->segment_size >= SEGMENT_SIZE_MIN);
	store->min_free = options->min_free;
	if (options->reserve)
		store->reserve =
			mem_dup(options->reserve, strlen(options->reserve));
	store->fail = options->fail;
	store->fail_arg = options->fail_arg;
	store->check_volume = options->check_volume;
	store->volume_arg = options->volume_arg;
	list_init(&store->writes);
	list_init(&store->haves);
	list_init(&store->checkpoints);
	body_pending_init(&store->fresh);
	body_pending_init(&store->indexing);
	store->items = body_items_new();
	store->index_at = BODY_INDEX_BATCH;
	body_files_init(&store->files, store->client_disk, store->path,
			options->read_files ? options->read_files
					    : FILES_DEFAULT);
	body_codecs_init(&store->codecs);
	store->cache = body_cache_new(TUNED(body_cache, BODY_CACHE_MAX));
	body_puts_init(&store->puts);
	body_gaps_init(store);
	serial_init(&store->serial, store->pool);
	/* tidy: allow mutex_init: see `lock` in body_impl.h */
	mutex_init(&store->lock);
	MUST(pthread_cond_init(&store->quiet, NULL) == 0);
	return store;
}

static void indexes_close(struct body_store *store)
{
	struct store_env *index = atomic_exchange(&store->index, NULL);

	if (index)
		store_env_close(&index);
	while (store->old_index_count > 0)
		store_env_close(&store->old_indexes[--store->old_index_count]);
}

static void store_free(struct body_store **storep)
{
	struct body_store *store = *storep;

	*storep = NULL;
	background_wait(store);
	serial_fini(&store->serial);
	MUST(list_empty(&store->writes));
	MUST(list_empty(&store->haves));
	MUST(list_empty(&store->checkpoints));
	body_current_close(store, &store->current, false);
	body_current_close(store, &store->spare, false);
	body_current_close(store, &store->puts.segment, false);
	body_puts_fini(&store->puts);
	body_gaps_clear(store, true);
	body_cache_free(&store->cache);
	body_hints_free(&store->hints);
	body_codecs_fini(&store->codecs);
	body_files_fini(&store->files);
	indexes_close(store);
	body_pending_fini(&store->fresh);
	body_pending_fini(&store->indexing);
	buf_fini(&store->batch);
	segment_list_fini(&store->fan_out.backlog);
	mem_free(store->items);
	MUST(pthread_cond_destroy(&store->quiet) == 0);
	mutex_fini(&store->lock);
	mem_free(store->reserve);
	mem_free(store->index_path);
	mem_free(store->path);
	mem_free(store);
}

/* A map cannot grow while it is open, so each start leaves ample room. */
static uint64_t index_map_default(struct body_store *store)
{
	struct disk *disk = store->disk;
	uint64_t map = INDEX_MAP_MIN;
	struct buf path = { 0 };
	uint64_t size;
	int fd;

	buf_printf(&path, "%s/data.mdb", store->index_path);
	if (!disk->open(disk, buf_cstr(&path), DISK_READ, &fd)) {
		if (!disk->size(disk, fd, &size))
			map *= size / (INDEX_MAP_MIN / INDEX_MAP_GROWTH) + 1;
		disk->close(disk, fd);
	}
	buf_fini(&path);
	return map;
}

static enum err index_open(struct body_store *store,
			   const struct body_options *options)
{
	struct store_env_options env = {
		.path = store->index_path,
		.map_size = store->index_options.map_size,
		.max_readers = options->max_readers + READERS_OWN,
		.tables = body_table_names,
		.table_count = BODY_TABLE_COUNT,
		.disk = store->disk,
		.clean = options->clean,
		.synced = options->synced,
		.synced_arg = options->synced_arg,
	};
	struct store_env *index;
	enum err err = store_env_open(&env, &index);

	store->index = index;
	store->index_options = env;
	return err;
}

static bool is_marked_bad(struct body_store *store)
{
	return flag_file_find(store->disk, store->path, MARK_NAME) == ERR_NONE;
}

enum err body_store_unmark_index(struct body_store *store)
{
	struct disk *disk = store->disk;
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, "%s/" MARK_NAME, store->path);
	err = disk->unlink(disk, buf_cstr(&path));
	buf_fini(&path);
	return err == ERR_NOTFOUND ? ERR_NONE : err;
}

/* An index is a cache: without it the segments are read from the beginning. */
static enum err index_make_again(struct body_store *store,
				 const struct body_options *options)
{
	enum err err;

	LOG_WARN("%s: rebuilding the body index", store->path);
	indexes_close(store);
	err = store_env_remove(store->disk, store->index_path);
	if (err == ERR_NONE)
		err = index_open(store, options);
	if (err == ERR_NONE)
		err = body_scan(store, options->has_peers);
	return err;
}

static enum err index_read(struct body_store *store,
			   const struct body_options *options)
{
	enum err err =
		is_marked_bad(store) ? ERR_CORRUPT : index_open(store, options);

	CRASH_POINT("body_opening");
	return err == ERR_NONE ? body_scan(store, options->has_peers) : err;
}

static enum err index_begin(struct body_store *store,
			    const struct body_options *options)
{
	struct deaths opening;
	enum err left;
	enum err err =
		deaths_enter_opening(&opening, store->disk, store->index_path);

	store->index_options.map_size = options->index_map_size
						? options->index_map_size
						: index_map_default(store);
	if (err == ERR_NONE)
		err = index_read(store, options);
	if (err == ERR_CORRUPT)
		err = index_make_again(store, options);
	if (err == ERR_NONE && atomic_load(&store->index_absent))
		body_store_error(store, ERR_CORRUPT);
	else if (err == ERR_NONE)
		err = body_store_unmark_index(store);
	if (opening.fd >= 0) {
		left = deaths_leave_opening(&opening);
		if (err == ERR_NONE)
			err = left;
	}
	deaths_close(&opening);
	return err;
}

enum err body_store_open(const struct body_options *options,
			 struct body_store **store_r)
{
	struct body_store *store = store_new(options);
	enum err err = body_directory_make(store->disk, store->path);

	fan_out_load(store);
	if (err == ERR_NONE)
		err = index_begin(store, options);
	if (err == ERR_NONE)
		err = body_index_totals(store->index, &store->totals);
	store->totals_at_open = store->totals;
	if (err != ERR_NONE)
		store_free(&store);
	else if (store->totals.packed > 0)
		body_store_allow_packing(store);
	if (store && body_space_room(store) > 0)
		body_reserve_fill(store);
	*store_r = store;
	return err;
}

enum err body_store_settle(struct body_store *store)
{
	enum err err;

	background_wait(store);
	/* The executors may be gone: the flush must not wake the indexer. */
	store->index_at = SIZE_MAX;
	err = body_store_sync(store);
	if (err == ERR_NONE)
		err = body_store_refusal(store);
	return err == ERR_NONE ? body_index_flush(store) : err;
}

static enum err close_clean(struct body_store *store)
{
	enum err err = body_store_settle(store);

	if (err == ERR_NONE)
		err = store_checkpoint_begin(store->index, 0, 0);
	if (err == ERR_NONE)
		err = store_checkpoint_sync(store->index);
	body_current_close(store, &store->current, true);
	body_current_close(store, &store->spare, true);
	body_current_close(store, &store->puts.segment, true);
	return err;
}

enum err body_store_close(struct body_store **storep, bool clean)
{
	struct body_store *store = *storep;
	enum err err = ERR_NONE;

	background_wait(store);
	if (clean)
		err = close_clean(store);
	store_free(storep);
	return err;
}

void body_store_get_stats(struct body_store *store, struct body_stats *stats_r)
{
	*stats_r = (struct body_stats){
		.appended = atomic_load(&store->appended),
		.fsyncs = atomic_load(&store->fsyncs),
		.io_errors = atomic_load(&store->io_errors),
		.full_errors = atomic_load(&store->full_errors),
		.full = body_store_is_full(store),
		.parked = atomic_load(&store->parked),
	};
	mutex_lock(&store->lock);
	stats_r->bodies = store->totals.bodies;
	stats_r->holds = store->totals.holds;
	stats_r->live_octets = store->totals.live;
	stats_r->segments = store->totals.segments;
	stats_r->segment_octets = store->totals.octets;
	stats_r->pending = body_pending_count(&store->fresh) +
			   body_pending_count(&store->indexing);
	stats_r->fresh_bodies = store->fresh.here + store->indexing.here +
				store->puts.new_bodies;
	stats_r->fresh_octets = store->fresh.here_octets +
				store->indexing.here_octets +
				store->puts.new_bytes;
	stats_r->old_bytes = store->totals.live - store->totals.packed;
	stats_r->raw_bytes = stats_r->old_bytes + store->totals.raw +
			     store->fresh.here_raw + store->indexing.here_raw +
			     store->puts.new_raw;
	stats_r->damaged = store->damaged;
	stats_r->damaged_hash = store->damaged_hash;
	stats_r->damaged_segment = store->damaged_place.segment;
	stats_r->damaged_offset = store->damaged_place.offset;
	mutex_unlock(&store->lock);
}

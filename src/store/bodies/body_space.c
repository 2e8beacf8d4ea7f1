/*
 * Free disk space, as the store of bodies sees it.
 *
 * New bodies leave min_free bytes for the tables, the log and compaction. An
 * upload that is refused gives its bytes back, so the disk may be above that
 * limit while every message is refused. The store therefore counts as full
 * until there is room for the last body that it refused.
 *
 * A quota does not show in the free space. After a write has failed, the store
 * counts as full until it can allocate a probe file.
 */
#include "store/bodies/body_impl.h"
#include "store/reserve.h"

/* Keeps "full" from flapping with block sizes and checkpoints. */
#define SPACE_MARGIN (2 * BODY_CHUNK)

#define PROBE_SIZE_MAX ((uint64_t)16 * 1024 * 1024)

/* The reserve is at most this part of min_free. */
#define RESERVE_PARTS 4

uint64_t body_space_free(struct body_store *store)
{
	struct disk *disk = store->disk;
	uint64_t bytes;

	/* If the disk cannot be asked, the write finds out. */
	if (disk->free_space(disk, store->path, &bytes) != ERR_NONE)
		return UINT64_MAX;
	return bytes;
}

uint64_t body_space_room(struct body_store *store)
{
	uint64_t bytes = body_space_free(store);

	if (body_store_is_denied(store))
		return 0;
	return bytes > store->min_free ? bytes - store->min_free : 0;
}

void body_space_refused(struct body_store *store, uint64_t size)
{
	atomic_store(&store->space_wanted,
		     store->min_free + size + SPACE_MARGIN);
}

bool body_space_is_short(struct body_store *store)
{
	uint64_t bytes = body_space_free(store);

	/* One segment is being written, and the next is prepared. */
	return body_store_is_denied(store) ||
	       bytes < store->min_free + 2 * store->segment_size ||
	       bytes < atomic_load(&store->space_wanted);
}

bool body_store_is_full(struct body_store *store)
{
	return atomic_load(&store->space_wanted) != 0 ||
	       body_store_is_denied(store);
}

/* ---- the reserve ---- */

static unsigned reserve_count(const struct body_store *store)
{
	uint64_t count = store->min_free / RESERVE_PARTS / RESERVE_FILE_SIZE;

	if (!store->reserve)
		return 0;
	if (count == 0)
		return 1;
	return count < RESERVE_FILES_MAX ? (unsigned)count : RESERVE_FILES_MAX;
}

void body_reserve_fill(struct body_store *store)
{
	if (!store->reserve || body_space_free(store) < RESERVE_FILE_SIZE ||
	    atomic_exchange(&store->reserve_filling, true))
		return;
	if (!atomic_exchange(&store->reserve_whole, true) &&
	    reserve_fill(store->client_disk, store->reserve,
			 reserve_count(store)) != ERR_NONE)
		atomic_store(&store->reserve_whole, false);
	atomic_store(&store->reserve_filling, false);
}

bool body_reserve_release(struct body_store *store)
{
	if (!store->reserve || !reserve_release(store->disk, store->reserve,
						(reserve_count(store) + 1) / 2))
		return false;
	atomic_store(&store->reserve_whole, false);
	return true;
}

enum err body_reserve_segment(struct body_store *store,
			      struct body_current *current_r)
{
	struct disk *disk = store->disk;
	struct body_current taken = { .open = true, .size = RESERVE_FILE_SIZE };
	struct buf path = { 0 };
	enum err err;

	if (!store->reserve)
		return ERR_FULL;
	taken.segment = atomic_fetch_add(&store->next_segment, 1);
	err = reserve_take(
		disk, store->reserve,
		body_segment_path(store->path, taken.segment, &path));
	atomic_store(&store->reserve_whole, false);
	if (err == ERR_NONE)
		err = disk->sync_dir(disk, store->path);
	if (err == ERR_NONE)
		err = disk->open(disk, buf_cstr(&path), DISK_WRITE, &taken.fd);
	if (err == ERR_NONE)
		*current_r = taken;
	buf_fini(&path);
	return err;
}

/* ---- the regular check ---- */

void body_store_doubt_space(struct body_store *store)
{
	atomic_store(&store->space_doubted, true);
	atomic_store(&store->reserve_whole, false);
}

bool body_store_is_denied(struct body_store *store)
{
	return atomic_load(&store->space_denied);
}

bool body_store_lacks(struct body_store *store, uint64_t size)
{
	return body_store_is_denied(store) || body_space_free(store) < size;
}

static bool probe_fails(struct body_store *store)
{
	struct disk *disk = store->client_disk;
	uint64_t size = store->min_free / 2 + BODY_BATCH_ALIGN;
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, "%s/probe", store->path);
	err = reserve_allocate(disk, buf_cstr(&path),
			       size < PROBE_SIZE_MAX ? size : PROBE_SIZE_MAX);
	if (err == ERR_NONE)
		err = disk->unlink(disk, buf_cstr(&path));
	buf_fini(&path);
	return err == ERR_FULL;
}

static bool disk_denies(struct body_store *store, uint64_t bytes)
{
	struct disk *disk = store->disk;
	bool doubted = atomic_exchange(&store->space_doubted, false);

	if (bytes < store->min_free)
		return false;
	if (reserve_lacks_inodes(disk, store->path))
		return true;
	return (doubted || body_store_is_denied(store)) && probe_fails(store);
}

uint64_t body_store_check_space(struct body_store *store)
{
	uint64_t wanted = atomic_load(&store->space_wanted);
	uint64_t bytes = body_space_free(store);
	uint64_t next = wanted > store->min_free ? wanted : store->min_free;

	atomic_store(&store->space_denied, disk_denies(store, bytes));
	/* Less than this may just have been released for a write. */
	if (bytes > reserve_count(store) * RESERVE_FILE_SIZE &&
	    !body_store_is_denied(store))
		body_reserve_fill(store);
	if (bytes >= next)
		next = 0;
	/* A refusal in the meantime wins. */
	atomic_compare_exchange_strong(&store->space_wanted, &wanted, next);
	return bytes;
}

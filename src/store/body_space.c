/*
 * Free disk space, as the store of bodies sees it.
 *
 * New bodies leave min_free bytes for the tables, the log and compaction. An
 * upload that is refused gives its bytes back, so the disk may be above that
 * limit while every message is refused. The store therefore counts as full
 * until there is room for the last body that it refused.
 */
#include "store/body_impl.h"

/* Keeps "full" from flapping with block sizes and checkpoints. */
#define SPACE_MARGIN (2 * BODY_CHUNK)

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
	return bytes < store->min_free + 2 * store->segment_size ||
	       bytes < atomic_load(&store->space_wanted);
}

bool body_store_is_full(struct body_store *store)
{
	return atomic_load(&store->space_wanted) != 0;
}

uint64_t body_store_check_space(struct body_store *store)
{
	uint64_t wanted = atomic_load(&store->space_wanted);
	uint64_t bytes = body_space_free(store);
	uint64_t next = wanted > store->min_free ? wanted : store->min_free;

	if (bytes >= next)
		next = 0;
	/* A refusal in the meantime wins. */
	atomic_compare_exchange_strong(&store->space_wanted, &wanted, next);
	return bytes;
}

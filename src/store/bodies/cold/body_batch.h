/*
 * Many reads in flight for one worker that reads a list of bodies in order.
 *
 * While the bodies are in memory, a batch does nothing. Once scattered ones had
 * to wait for the disk, it requests those that follow, in disk order. Bodies
 * that lie side by side are left to body_streak.h. All calls block.
 */
#ifndef STORE_BODY_BATCH_H
#define STORE_BODY_BATCH_H

#include "base/disk_advice.h"
#include "store/bodies/body.h"

/* What one worker has in flight. */
#define BODY_BATCH_AHEAD_MAX 128
#define BODY_BATCH_AHEAD_BYTES_MAX ((uint64_t)4 << 20)

/*
 * Before the first read. `advice` belongs to body_options.client_disk. Without
 * it, the store leaves all read-ahead to the kernel.
 */
void body_store_set_advice(struct body_store *store,
			   struct disk_advice *advice);

/* Grows whenever this thread has to wait for the disk to read a body. */
uint64_t body_store_waits(struct body_store *store);

/* As store_read_around, for a job that looks up many bodies. */
void body_index_read_around(struct body_store *store,
			    const struct sha256 *hash);

struct body_want {
	struct sha256 hash;
	uint64_t offset;
	uint64_t len;
	bool is_large; /* the body is known to be above BODY_CHUNK */
};

/* For a caller that knows only the range, and not the body's length. */
static inline struct body_want body_want_range(const struct sha256 *hash,
					       uint64_t offset, uint64_t len)
{
	return (struct body_want){ *hash, offset, len,
				   offset + len > BODY_CHUNK };
}

typedef struct body_want body_want_at(const void *arg, size_t index);

/* Used by one task, on one thread. */
struct body_batch {
	struct body_store *store;
	body_want_at *want_at;
	const void *arg;
	size_t count;

	uint64_t waits;
	size_t misses; /* small bodies that were not beside the last one */
	bool is_scattered;
	size_t end;       /* all wants before it were requested */
	size_t large_end; /* likewise, of the large ones */
};

/* `store` may be NULL: then nothing is requested. */
struct body_batch body_batch_of(struct body_store *store, body_want_at *want_at,
				const void *arg, size_t count);

/* The want with this index has just been read. */
void body_batch_note(struct body_batch *batch, size_t index);

#endif

/*
 * For jobs that go through many bodies in disk order. All calls but the last
 * block.
 */
#ifndef STORE_BODY_BULK_H
#define STORE_BODY_BULK_H

#include "store/bodies/body.h"

/* Only a hint for the order of reads: compaction moves bodies. */
struct body_location {
	uint64_t segment; /* UINT64_MAX: the body is not written yet */
	uint64_t offset;
	uint64_t stored; /* bytes on the disk */
	uint64_t length;
};

/* False: the store does not have the body, or cannot read its index. */
bool body_find_location(struct body_store *store, const struct sha256 *hash,
			struct body_location *location_r);

/* A body of 1 to BODY_CHUNK bytes, in the form of body_decompress. */
struct body_frame {
	struct sha256 hash;
	struct slice bytes;
	size_t length; /* of the body */
};

/*
 * Replaces the content of `out` with the frame of such a body, compressed if it
 * is stored so. ERR_TOO_BIG, and the errors of body_read.
 */
must_use enum err body_read_frame(struct body_store *store,
				  const struct sha256 *hash, struct buf *out,
				  size_t *length_r);

/*
 * Appends the stored frame of a body's bytes from `offset` on, a multiple of
 * BODY_CHUNK. False: it is not stored in frames, or body_read would fail.
 */
must_use bool body_read_stored(struct body_store *store,
			       const struct sha256 *hash, uint64_t offset,
			       struct buf *out);

/*
 * Stores bodies whose SHA-256 the caller has checked, with one write and one
 * sync. They have no hold, and cannot be found before they are durable.
 *
 * ERR_FULL, ERR_UNAVAILABLE, ERR_IO.
 */
must_use enum err body_write_frames(struct body_store *store,
				    const struct body_frame *frames,
				    size_t count);

/* Bulk writes must wait, or they would delay uploads or bloat the index. */
bool body_index_is_behind(struct body_store *store);

#endif

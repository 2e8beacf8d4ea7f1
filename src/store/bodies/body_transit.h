/*
 * The form in which a body travels, so that only its first node compresses a
 * large one. The bytes are pieces, each a header and a frame of
 * body_split_encode:
 *
 *   u32 length    of the body's bytes: BODY_CHUNK, or less in the last piece
 *   u32 stored    of the frame
 *   u64 checksum  XXH3 of the body's bytes
 *
 * A body of up to BODY_CHUNK bytes follows a header of zeroes as it is. One of
 * fewer may also be a single piece.
 */
#ifndef STORE_BODY_TRANSIT_H
#define STORE_BODY_TRANSIT_H

#include "store/bodies/body.h"
#include "store/bodies/body_codec.h"

#define BODY_TRANSIT_HEADER 16

struct body_transit_header {
	uint32_t length;
	uint32_t stored;
	uint64_t checksum;
};

/* Of the first BODY_TRANSIT_HEADER bytes. False: the lengths are impossible. */
must_use bool body_transit_header_decode(struct slice bytes,
					 struct body_transit_header *header_r);

/*
 * Restores the bytes of a whole piece to the codec's raw buffer. False: it is
 * malformed or damaged.
 */
must_use bool body_transit_piece_decode(struct body_codec *codec,
					struct slice piece,
					struct slice *bytes_r);

/* Zeroed at first. It holds back at most BODY_CHUNK bytes. */
struct body_transit {
	struct buf held;
	bool is_large;
};

/* Both append to `out` what can be sent. Any thread. */
void body_transit_add(struct body_transit *transit, struct body_store *store,
		      struct slice bytes, struct buf *out);
void body_transit_end(struct body_transit *transit, struct body_store *store,
		      struct buf *out);

void body_transit_fini(struct body_transit *transit);

/* Appends a whole body of up to BODY_CHUNK bytes, uncompressed. */
void body_transit_add_plain(struct slice body, struct buf *out);

/*
 * Blocks. Appends the piece at `offset`, a multiple of BODY_CHUNK, of a stored
 * body of `length` bytes. A stored frame is not compressed again. The errors
 * are those of body_read.
 */
must_use enum err body_transit_read(struct body_store *store,
				    const struct sha256 *hash, uint64_t length,
				    uint64_t offset, struct buf *out);

/* The most bytes that a body of `length` bytes takes in this form. */
static inline uint64_t body_transit_size_max(uint64_t length)
{
	return length + (length / BODY_CHUNK + 1) * BODY_TRANSIT_HEADER;
}

/*
 * Right after body_write_begin: the bytes will have this form. If they do not,
 * the write ends with ERR_INVALID.
 */
void body_write_expect_transit(struct body_write *write);

#endif

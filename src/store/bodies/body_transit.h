/*
 * The form in which an upload travels, so that only its first node compresses
 * it. The bytes are pieces, each a header and a frame of body_split_encode:
 *
 *   u32 length    of the body's bytes: BODY_CHUNK, or less in the last piece
 *   u32 stored    of the frame
 *   u64 checksum  XXH3 of the body's bytes
 *
 * A body of up to BODY_CHUNK bytes follows a header of zeroes as it is.
 */
#ifndef STORE_BODY_TRANSIT_H
#define STORE_BODY_TRANSIT_H

#include "store/bodies/body.h"

#define BODY_TRANSIT_HEADER 16

struct body_transit_header {
	uint32_t length;
	uint32_t stored;
	uint64_t checksum;
};

/* Of the first BODY_TRANSIT_HEADER bytes. False: the lengths are impossible. */
must_use bool body_transit_header_decode(struct slice bytes,
					 struct body_transit_header *header_r);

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

/*
 * Right after body_write_begin: the bytes will have this form. If they do not,
 * the write ends with ERR_INVALID.
 */
void body_write_expect_transit(struct body_write *write);

#endif

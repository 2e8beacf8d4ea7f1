/*
 * Packed records: the layout of small bodies and holds.
 * Pure: bytes in, fields out.
 *
 *   head      8 bytes: magic, type, stored length (3), body length (3)
 *   checksum  8 bytes: of the record's position and all its other bytes
 *   SHA-256   32 bytes
 *   data      one frame (body_codec.h) or a hold, padded to a multiple of 8
 *
 * A body with a hold takes two records, the body first.
 */
#ifndef STORE_BODY_PACKED_H
#define STORE_BODY_PACKED_H

#include "store/bodies/body_record.h"

#define BODY_PACKED_MAGIC 0xb9 /* the first byte */
#define BODY_PACKED_HOLD_SIZE 24

/* The most that body_packed_encode appends for a frame of this size. */
static inline uint64_t body_packed_room(uint64_t stored)
{
	return body_stored_size(BODY_CODEC_PACKED, stored) +
	       body_stored_size(BODY_CODEC_PACKED, BODY_PACKED_HOLD_SIZE);
}

/*
 * Appends the body, unless the kind is HOLD, and then its hold, if it has one.
 * Sets `codec` and `stored`.
 */
void body_packed_encode(struct body_record *record, struct slice frame,
			struct buf *out);

/* From the first BODY_PACKED_HEADER bytes: the record's size without padding.
 */
must_use bool body_packed_size(struct slice header, size_t *size_r);

/* What a header says of a body, which no checksum confirms. False: no body. */
must_use bool body_packed_peek(struct slice header, uint64_t segment,
			       uint64_t offset, struct body_record *record_r);

/* False: `bytes` are not exactly one intact record of this position. */
must_use bool body_packed_decode(struct slice bytes, uint64_t segment,
				 uint64_t offset, struct body_record *record_r,
				 struct slice *frame_r);

#endif

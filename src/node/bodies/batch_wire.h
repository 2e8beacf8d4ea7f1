/*
 * The stream BATCH: one request about many bodies.
 *
 *   head     {version u8, operation u8}
 *   request  1 to BATCH_HASHES_MAX hashes
 *   reply    an item for each, in their order
 *
 *   LOCATE item  {length, stored, segment, offset}
 *   READ item    {length, size of the frame, frame}
 *
 * Numbers are those of pack_var. An item that has only the length 0 means that
 * the body is not sent; it does not prove that the node lacks it. Pure.
 */
#ifndef NODE_BATCH_WIRE_H
#define NODE_BATCH_WIRE_H

#include "base/pack.h"
#include "store/bodies/body_bulk.h"

#define BATCH_VERSION 1
#define BATCH_HASHES_MAX 1024
#define BATCH_REPLY_MAX (512u * 1024)

enum batch_operation {
	BATCH_LOCATE = 1,
	BATCH_READ = 2,
};

/* ERR_VERSION, ERR_SYNTAX. */
must_use enum err batch_head_decode(struct slice head,
				    enum batch_operation *operation_r);

/* Each appends one item; a length of 0 gives an empty one. */
void batch_location_encode(const struct body_location *location,
			   struct buf *out);
void batch_frame_encode(const struct body_frame *frame, struct buf *out);

/* False: the item is empty or malformed. A frame's hash is left as it is. */
bool batch_location_decode(struct unpack *in, struct body_location *location_r);
bool batch_frame_decode(struct unpack *in, struct body_frame *frame_r);

#endif

/*
 * Encoding and decoding of the stream BATCH.
 */
#include "node/bodies/batch_wire.h"

enum err batch_head_decode(struct slice head, enum batch_operation *operation_r)
{
	struct unpack in = unpack_of(head);
	uint8_t version = unpack_u8(&in);
	uint8_t operation = unpack_u8(&in);

	if (version > BATCH_VERSION)
		return ERR_VERSION;
	if (version == 0 || !unpack_end(&in) ||
	    (operation != BATCH_LOCATE && operation != BATCH_READ))
		return ERR_SYNTAX;
	*operation_r = operation;
	return ERR_NONE;
}

void batch_location_encode(const struct body_location *location,
			   struct buf *out)
{
	pack_var(out, location->length);
	if (location->length == 0)
		return;
	pack_var(out, location->stored);
	pack_var(out, location->segment);
	pack_var(out, location->offset);
}

bool batch_location_decode(struct unpack *in, struct body_location *location_r)
{
	location_r->length = unpack_var(in, BODY_MAX);
	if (location_r->length == 0)
		return false;
	location_r->stored = unpack_var(in, UINT64_MAX);
	location_r->segment = unpack_var(in, UINT64_MAX);
	location_r->offset = unpack_var(in, UINT64_MAX);
	return unpack_ok(in);
}

void batch_frame_encode(const struct body_frame *frame, struct buf *out)
{
	pack_var(out, frame->length);
	if (frame->length > 0)
		pack_bytes(out, frame->bytes);
}

bool batch_frame_decode(struct unpack *in, struct body_frame *frame_r)
{
	frame_r->length = unpack_var(in, BODY_CHUNK);
	if (frame_r->length == 0)
		return false;
	frame_r->bytes = unpack_bytes(in, frame_r->length);
	return unpack_ok(in) && frame_r->bytes.len > 0;
}

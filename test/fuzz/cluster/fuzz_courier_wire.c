/*
 * Heads of the streams that carry bodies: any octets are refused or understood,
 * and what is understood and encoded again is the same.
 */
#include <stdint.h>

#include "base/panic.h"
#include "node/bodies/batch_wire.h"
#include "node/bodies/courier_wire.h"
#include "store/bodies/body_transit.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void body_head(struct slice in)
{
	struct courier_body_head head;
	struct buf out = { 0 };

	if (courier_body_head_decode(in, &head))
		return;
	MUST(head.hold.proposer != 0);
	courier_body_head_encode(&head, &out);
	MUST(slice_eq(buf_slice(&out), in));
	buf_fini(&out);
}

static void fetch_head(struct slice in)
{
	struct courier_fetch_head head;
	struct buf out = { 0 };

	if (courier_fetch_head_decode(in, &head))
		return;
	courier_fetch_head_encode(&head, &out);
	MUST(slice_eq(buf_slice(&out), in));
	buf_fini(&out);
}

static void have_head(struct slice in)
{
	struct courier_have_head head;
	struct buf out = { 0 };

	if (courier_have_head_decode(in, &head))
		return;
	MUST(head.count > 0 && head.count <= COURIER_HASHES_MAX);
	courier_have_head_encode(&head, &out);
	MUST(slice_eq(buf_slice(&out), in));
	buf_fini(&out);
}

static void batch(struct slice bytes)
{
	struct unpack in = unpack_of(bytes);
	enum batch_operation operation;
	struct body_location location;
	struct body_frame frame;

	if (!batch_head_decode(bytes, &operation))
		MUST(operation == BATCH_LOCATE || operation == BATCH_READ);
	while (unpack_ok(&in))
		if (batch_location_decode(&in, &location))
			MUST(location.length <= BODY_MAX);
	in = unpack_of(bytes);
	while (unpack_ok(&in))
		if (batch_frame_decode(&in, &frame))
			MUST(frame.bytes.len <= frame.length &&
			     frame.length <= BODY_CHUNK);
}

static void piece(struct slice in)
{
	struct body_transit_header header;

	if (body_transit_header_decode(in, &header))
		MUST(in.len >= BODY_TRANSIT_HEADER &&
		     header.stored <= header.length &&
		     header.length <= BODY_CHUNK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice in = slice_of(data, size);

	body_head(in);
	fetch_head(in);
	have_head(in);
	batch(in);
	piece(in);
	return 0;
}

/*
 * Writes the form of body_transit.h, and reads its headers.
 */
#include "store/bodies/body_transit.h"

#include "base/pack.h"
#include "store/bodies/body_impl.h"

bool body_transit_header_decode(struct slice bytes,
				struct body_transit_header *header_r)
{
	struct unpack in = unpack_of(slice_first(bytes, BODY_TRANSIT_HEADER));

	header_r->length = unpack_u32(&in);
	header_r->stored = unpack_u32(&in);
	header_r->checksum = unpack_u64(&in);
	return unpack_end(&in) && header_r->length <= BODY_CHUNK &&
	       header_r->stored <= header_r->length &&
	       (header_r->stored > 0 || header_r->length == 0);
}

static void header_encode(struct body_transit_header header, struct buf *out)
{
	pack_u32(out, header.length);
	pack_u32(out, header.stored);
	pack_u64(out, header.checksum);
}

static void piece_encode(struct body_store *store, struct slice bytes,
			 struct buf *out)
{
	struct body_codec *codec = body_codecs_take(&store->codecs);
	struct slice frame = body_split_encode(codec, bytes);

	header_encode((struct body_transit_header){ (uint32_t)bytes.len,
						    (uint32_t)frame.len,
						    xxh3(bytes) },
		      out);
	buf_add_slice(out, frame);
	body_codecs_give(&store->codecs, &codec);
}

void body_transit_add(struct body_transit *transit, struct body_store *store,
		      struct slice bytes, struct buf *out)
{
	struct buf *held = &transit->held;

	while (bytes.len > 0) {
		struct slice part;

		if (held->len == BODY_CHUNK) {
			piece_encode(store, buf_slice(held), out);
			buf_clear(held);
			transit->is_large = true;
		}
		part = slice_first(bytes, BODY_CHUNK - held->len);
		buf_add_slice(held, part);
		bytes = slice_from(bytes, part.len);
	}
}

void body_transit_end(struct body_transit *transit, struct body_store *store,
		      struct buf *out)
{
	if (transit->is_large) {
		piece_encode(store, buf_slice(&transit->held), out);
	} else {
		header_encode((struct body_transit_header){ 0 }, out);
		buf_add_slice(out, buf_slice(&transit->held));
	}
	body_transit_fini(transit);
}

void body_transit_fini(struct body_transit *transit)
{
	buf_fini(&transit->held);
}

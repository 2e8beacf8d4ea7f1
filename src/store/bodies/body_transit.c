/*
 * Writes the form of body_transit.h, and reads its pieces.
 */
#include "store/bodies/body_transit.h"

#include "base/pack.h"
#include "store/bodies/body_bulk.h"
#include "store/bodies/body_impl.h"
#include "store/bodies/body_stream.h"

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

bool body_transit_piece_decode(struct body_codec *codec, struct slice piece,
			       struct slice *bytes_r)
{
	uint8_t *raw = body_codec_raw_buffer(codec);
	struct body_transit_header header;

	if (!body_transit_header_decode(piece, &header) ||
	    !body_split_decode(codec, slice_from(piece, BODY_TRANSIT_HEADER),
			       raw, header.length))
		return false;
	*bytes_r = slice_of(raw, header.length);
	return xxh3(*bytes_r) == header.checksum;
}

static void header_encode(struct body_transit_header header, struct buf *out)
{
	pack_u32(out, header.length);
	pack_u32(out, header.stored);
	pack_u64(out, header.checksum);
}

static void piece_add(struct slice bytes, struct slice frame, struct buf *out)
{
	header_encode((struct body_transit_header){ (uint32_t)bytes.len,
						    (uint32_t)frame.len,
						    xxh3(bytes) },
		      out);
	buf_add_slice(out, frame);
}

static void piece_encode(struct body_store *store, struct slice bytes,
			 struct buf *out)
{
	struct body_codec *codec = body_codecs_take(&store->codecs);

	piece_add(bytes, body_split_encode(codec, bytes), out);
	body_codecs_give(&store->codecs, &codec);
}

void body_transit_add_plain(struct slice body, struct buf *out)
{
	header_encode((struct body_transit_header){ 0 }, out);
	buf_add_slice(out, body);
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
	if (transit->is_large)
		piece_encode(store, buf_slice(&transit->held), out);
	else
		body_transit_add_plain(buf_slice(&transit->held), out);
	body_transit_fini(transit);
}

void body_transit_fini(struct body_transit *transit)
{
	buf_fini(&transit->held);
}

/* ---- from the store ---- */

/* The frame is decoded for the checksum, which costs far less than encoding. */
static bool read_as_stored(struct body_store *store, const struct sha256 *hash,
			   uint64_t offset, size_t len, struct buf *out)
{
	struct body_codec *codec = body_codecs_take(&store->codecs);
	uint8_t *raw = body_codec_raw_buffer(codec);
	struct buf frame = { 0 };
	bool ok = body_read_stored(store, hash, offset, &frame) &&
		  body_split_decode(codec, buf_slice(&frame), raw, len);

	if (ok)
		piece_add(slice_of(raw, len), buf_slice(&frame), out);
	buf_fini(&frame);
	body_codecs_give(&store->codecs, &codec);
	return ok;
}

enum err body_transit_read(struct body_store *store, const struct sha256 *hash,
			   uint64_t length, uint64_t offset, struct buf *out)
{
	size_t len = body_frame_length(length, offset);
	struct buf bytes = { 0 };
	enum err err;

	/* A full piece announces a large body. */
	if (length != BODY_CHUNK &&
	    read_as_stored(store, hash, offset, len, out))
		return ERR_NONE;
	/* This knows all other forms, and reports damage. */
	err = body_read(store, hash, offset, buf_reserve(&bytes, len), len,
			&bytes.len);
	if (!err && bytes.len < len)
		err = ERR_CORRUPT;
	if (!err && length > BODY_CHUNK)
		piece_encode(store, buf_slice(&bytes), out);
	else if (!err)
		body_transit_add_plain(buf_slice(&bytes), out);
	buf_fini(&bytes);
	return err;
}

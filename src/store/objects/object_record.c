/*
 * Writes and reads the records of object_record.h.
 */
#include "store/objects/object_record.h"

#include "base/pack.h"
#include "base/panic.h"
#include "store/bodies/body_stream.h"
#include "store/bodies/body_transit.h"

#define RECORD_VERSION 1
#define HEADER_SIZE 9
#define FRAME_HEADER_SIZE 4
#define SEALED_MAX (OBJECT_CHUNK + CIPHER_OVERHEAD)

struct binding {
	uint8_t bytes[SHA256_SIZE + 9];
};

static struct slice binding_of(struct binding *binding,
			       const struct sha256 *hash, uint64_t chunk,
			       bool is_last)
{
	memcpy(binding->bytes, hash->octets, SHA256_SIZE);
	for (unsigned i = 0; i < 8; i++)
		binding->bytes[SHA256_SIZE + i] = (uint8_t)(chunk >> (8 * i));
	binding->bytes[SHA256_SIZE + 8] = is_last;
	return slice_of(binding->bytes, sizeof(binding->bytes));
}

uint64_t object_record_size_max(uint64_t length)
{
	uint64_t content = HEADER_SIZE + length +
			   (length / BODY_CHUNK + 1) * FRAME_HEADER_SIZE;

	return content + (content / OBJECT_CHUNK + 1) * CIPHER_OVERHEAD;
}

/* ---- writing ---- */

void object_writer_init(struct object_writer *writer,
			const struct cipher *cipher, struct random *random,
			const struct sha256 *hash, uint64_t length)
{
	MUST(length <= BODY_MAX);
	*writer = (struct object_writer){
		.cipher = cipher,
		.random = random,
		.hash = *hash,
		.length = length,
	};
	pack_u8(&writer->held, RECORD_VERSION);
	pack_u64(&writer->held, length);
}

void object_writer_fini(struct object_writer *writer)
{
	buf_fini(&writer->held);
}

static void seal_chunk(struct object_writer *writer, bool is_last,
		       struct buf *out)
{
	struct slice chunk =
		slice_first(buf_slice(&writer->held), OBJECT_CHUNK);
	struct binding binding;

	cipher_seal(
		writer->cipher, writer->random,
		binding_of(&binding, &writer->hash, writer->chunks++, is_last),
		chunk, buf_reserve(out, chunk.len + CIPHER_OVERHEAD));
	out->len += chunk.len + CIPHER_OVERHEAD;
	buf_drop(&writer->held, chunk.len);
}

void object_writer_add(struct object_writer *writer, struct slice frame,
		       struct buf *out)
{
	size_t len = body_frame_length(writer->length, writer->offset);

	MUST(!writer->is_done);
	MUST(frame.len <= len);
	pack_u32(&writer->held, (uint32_t)frame.len);
	buf_add_slice(&writer->held, frame);
	writer->offset += len;
	while (writer->held.len > OBJECT_CHUNK)
		seal_chunk(writer, false, out);
	writer->is_done = writer->offset == writer->length;
	if (writer->is_done)
		seal_chunk(writer, true, out);
}

enum err object_writer_read(struct object_writer *writer,
			    struct body_store *store, struct buf *out)
{
	struct body_transit_header header;
	struct buf piece = { 0 };
	struct buf compressed = { 0 };
	struct slice frame;
	enum err err = body_transit_read(store, &writer->hash, writer->length,
					 writer->offset, &piece);

	if (!err) {
		MUST(body_transit_header_decode(buf_slice(&piece), &header));
		frame = slice_from(buf_slice(&piece), BODY_TRANSIT_HEADER);
		/* A small body that the store has not compressed yet. */
		if (header.length == 0 &&
		    body_compress(store, frame, &compressed))
			frame = buf_slice(&compressed);
		object_writer_add(writer, frame, out);
	}
	buf_fini(&compressed);
	buf_fini(&piece);
	return err;
}

/* ---- reading ---- */

void object_reader_init(struct object_reader *reader,
			const struct cipher *cipher, const struct sha256 *hash,
			uint64_t size)
{
	*reader = (struct object_reader){
		.cipher = cipher,
		.hash = *hash,
		.left = size,
		.digest = sha256_new(),
	};
}

void object_reader_fini(struct object_reader *reader)
{
	struct sha256 unused;

	if (reader->digest)
		sha256_finish(&reader->digest, &unused);
	buf_fini(&reader->sealed);
	buf_fini(&reader->content);
}

/* Takes input, and adds a chunk to the content if that completes one. */
static bool take_chunk(struct object_reader *reader, struct slice *in)
{
	size_t wanted = SEALED_MAX - reader->sealed.len;
	struct binding binding;
	struct slice sealed;

	if (wanted > reader->left)
		wanted = (size_t)reader->left;
	sealed = slice_first(*in, wanted);
	*in = slice_from(*in, sealed.len);
	reader->left -= sealed.len;
	if (sealed.len < wanted || reader->sealed.len > 0) {
		buf_add_slice(&reader->sealed, sealed);
		if (sealed.len < wanted)
			return true;
		sealed = buf_slice(&reader->sealed);
	}
	buf_drop(&reader->content, reader->used);
	reader->used = 0;
	if (sealed.len <= CIPHER_OVERHEAD ||
	    !cipher_unseal(reader->cipher,
			   binding_of(&binding, &reader->hash, reader->chunks++,
				      reader->left == 0),
			   sealed, buf_reserve(&reader->content, sealed.len)))
		return false;
	reader->content.len += sealed.len - CIPHER_OVERHEAD;
	buf_clear(&reader->sealed);
	return true;
}

static enum object_read check_end(struct object_reader *reader)
{
	struct sha256 hash;

	sha256_finish(&reader->digest, &hash);
	return reader->left == 0 && reader->used == reader->content.len &&
			       sha256_eq(&hash, &reader->hash)
		       ? OBJECT_READ_LAST
		       : OBJECT_READ_BAD;
}

/* From the content that has been unsealed. */
static enum object_read take_frame(struct object_reader *reader,
				   struct body_codec *codec,
				   struct object_frame *frame_r)
{
	struct unpack in = unpack_of(
		slice_from(buf_slice(&reader->content), reader->used));
	uint8_t version = RECORD_VERSION;
	uint8_t *raw;
	size_t size;
	size_t len;

	if (!reader->has_header) {
		version = unpack_u8(&in);
		reader->length = unpack_u64(&in);
	}
	size = unpack_u32(&in);
	if (!unpack_ok(&in))
		return OBJECT_READ_MORE;
	len = body_frame_length(reader->length, reader->offset);
	if (version != RECORD_VERSION || reader->length > BODY_MAX ||
	    size > len)
		return OBJECT_READ_BAD;
	frame_r->stored = unpack_raw(&in, size);
	if (!unpack_ok(&in))
		return OBJECT_READ_MORE;
	raw = body_codec_raw_buffer(codec);
	if (!body_split_decode(codec, frame_r->stored, raw, len))
		return OBJECT_READ_BAD;
	frame_r->bytes = slice_of(raw, len);
	sha256_add(reader->digest, frame_r->bytes);
	reader->has_header = true;
	reader->used = reader->content.len - in.rest.len;
	reader->offset += len;
	return reader->offset < reader->length ? OBJECT_READ_FRAME
					       : check_end(reader);
}

enum object_read object_reader_feed(struct object_reader *reader,
				    struct body_codec *codec, struct slice *in,
				    struct object_frame *frame_r)
{
	enum object_read result;

	MUST(reader->digest);
	while ((result = take_frame(reader, codec, frame_r)) ==
	       OBJECT_READ_MORE) {
		if (reader->left == 0)
			return OBJECT_READ_BAD;
		if (in->len == 0)
			break;
		if (!take_chunk(reader, in))
			return OBJECT_READ_BAD;
	}
	return result;
}

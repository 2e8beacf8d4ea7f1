/*
 * Encoding and decoding of packed records.
 */
#include "store/bodies/body_packed.h"

#include "base/fault.h"
#include "base/pack.h"
#include "base/panic.h"

#define HEAD_SIZE 8
#define CHECKED_FROM (HEAD_SIZE + BODY_SUM_SIZE)

#define TYPE_BODY 1
#define TYPE_HOLD 2

struct head {
	uint8_t type;
	uint32_t stored;
	uint32_t length;
};

static void put_u64(uint8_t *out, uint64_t value)
{
	for (unsigned i = 0; i < sizeof(value); i++)
		out[i] = (uint8_t)(value >> 8 * i);
}

static uint64_t record_sum(struct slice bytes, uint64_t segment,
			   uint64_t offset)
{
	uint8_t summary[HEAD_SIZE + 3 * sizeof(uint64_t)];

	memcpy(summary, bytes.data, HEAD_SIZE);
	put_u64(summary + HEAD_SIZE, segment);
	put_u64(summary + HEAD_SIZE + 8, offset);
	put_u64(summary + HEAD_SIZE + 16,
		xxh3(slice_from(bytes, CHECKED_FROM)));
	return xxh3(slice_of(summary, sizeof(summary)));
}

static void pack_u24(struct buf *out, uint32_t value)
{
	pack_u16(out, (uint16_t)value);
	pack_u8(out, (uint8_t)(value >> 16));
}

static uint32_t unpack_u24(struct unpack *in)
{
	uint32_t low = unpack_u16(in);

	return low | (uint32_t)unpack_u8(in) << 16;
}

static void header_encode(const struct head *head, const struct sha256 *hash,
			  struct buf *out)
{
	pack_u8(out, BODY_PACKED_MAGIC);
	pack_u8(out, head->type);
	pack_u24(out, head->stored);
	pack_u24(out, head->length);
	pack_u64(out, 0);
	buf_add_slice(out, sha256_slice(hash));
}

/* Fills in the checksum of the record that begins at `start`, and pads it. */
static void record_finish(struct buf *out, size_t start, uint64_t segment,
			  uint64_t offset)
{
	put_u64(out->data + start + HEAD_SIZE,
		record_sum(slice_from(buf_slice(out), start), segment, offset));
	while ((out->len - start) % BODY_PACKED_ALIGN != 0)
		pack_u8(out, 0);
}

void body_packed_encode(struct body_record *record, struct slice frame,
			struct buf *out)
{
	struct head hold = { TYPE_HOLD, BODY_PACKED_HOLD_SIZE, 0 };
	size_t first = out->len;
	size_t start;

	MUST(record->offset % BODY_PACKED_ALIGN == 0);
	record->codec = BODY_CODEC_PACKED;
	record->stored = frame.len;
	if (record->kind != BODY_KIND_HOLD) {
		struct head body = { TYPE_BODY, (uint32_t)frame.len,
				     (uint32_t)record->length };

		MUST(frame.len <= record->length);
		MUST(record->length <= BODY_CHUNK);
		header_encode(&body, &record->hash, out);
		buf_add_slice(out, frame);
		record_finish(out, first, record->segment, record->offset);
	}
	if (body_hold_is_none(&record->hold))
		return;
	start = out->len;
	header_encode(&hold, &record->hash, out);
	body_hold_encode(&record->hold, out);
	record_finish(out, start, record->segment,
		      record->offset + start - first);
}

static bool head_decode(struct unpack *in, struct head *head_r)
{
	bool magic = unpack_u8(in) == BODY_PACKED_MAGIC;

	head_r->type = unpack_u8(in);
	head_r->stored = unpack_u24(in);
	head_r->length = unpack_u24(in);
	if (!magic || !unpack_ok(in))
		return false;
	if (head_r->type == TYPE_HOLD)
		return head_r->stored == BODY_PACKED_HOLD_SIZE &&
		       head_r->length == 0;
	return head_r->type == TYPE_BODY && head_r->length <= BODY_CHUNK &&
	       head_r->stored <= head_r->length;
}

bool body_packed_size(struct slice header, size_t *size_r)
{
	struct unpack in = unpack_of(header);
	struct head head;
	bool valid = head_decode(&in, &head);

	*size_r = BODY_PACKED_HEADER + (size_t)head.stored;
	return valid;
}

bool body_packed_peek(struct slice header, uint64_t segment, uint64_t offset,
		      struct body_record *record_r)
{
	struct unpack in = unpack_of(header);
	struct head head;

	if (header.len != BODY_PACKED_HEADER || !head_decode(&in, &head) ||
	    head.type != TYPE_BODY)
		return false;
	*record_r = (struct body_record){
		.kind = BODY_KIND_BODY,
		.codec = BODY_CODEC_PACKED,
		.segment = segment,
		.offset = offset,
		.stored = head.stored,
		.length = head.length,
	};
	memcpy(record_r->hash.octets, header.data + CHECKED_FROM, SHA256_SIZE);
	return true;
}

bool body_packed_decode(struct slice bytes, uint64_t segment, uint64_t offset,
			struct body_record *record_r, struct slice *frame_r)
{
	struct unpack in = unpack_of(bytes);
	struct head head;

	if (!head_decode(&in, &head) ||
	    bytes.len != BODY_PACKED_HEADER + (size_t)head.stored)
		return false;
	if (unpack_u64(&in) != record_sum(bytes, segment, offset) &&
	    !MUTANT("M45"))
		return false;
	*record_r = (struct body_record){
		.kind = head.type == TYPE_HOLD ? BODY_KIND_HOLD
					       : BODY_KIND_BODY,
		.codec = BODY_CODEC_PACKED,
		.segment = segment,
		.offset = offset,
		.stored = head.stored,
		.length = head.length,
	};
	memcpy(record_r->hash.octets, unpack_raw(&in, SHA256_SIZE).data,
	       SHA256_SIZE);
	if (head.type == TYPE_HOLD)
		body_hold_decode(&in, &record_r->hold);
	*frame_r = in.rest;
	return true;
}

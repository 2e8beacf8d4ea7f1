/*
 * Segments of bodies: whatever stands in a file, a walk comes to its end, and
 * what it calls a body has the octets that its name says.
 *
 * Checksums keep a fuzzer out, so the input also says how to spoil a segment
 * of good records: {record length u16 ...} 0xffff {offset u32, octet u8 ...}.
 * An input that begins with DECODE_MARK goes to the decompression instead.
 */
#include <stdint.h>

#include "../../support/disk_sim.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "store/bodies/body_packed.h"
#include "store/bodies/body_segment.h"
#include "store/bodies/body_stream.h"
#include "store/bodies/fan_out.h"

#define SEGMENT 7
#define REPEATS 40
#define RECORDS_MAX 32
#define LIST_END 0xffff
#define DECODE_MARK 'Z'

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(const struct body_record *record, struct slice octets)
{
	struct sha256 hash;

	MUST(record->segment == SEGMENT);
	MUST(record->offset % BODY_PACKED_ALIGN == 0);
	if (record->kind != BODY_KIND_BODY || record->codec != BODY_CODEC_NONE)
		return;
	MUST(record->length == octets.len);
	sha256(octets, &hash);
	MUST(sha256_eq(&hash, &record->hash));
}

/* How many records there are. */
static unsigned walk(struct slice octets)
{
	struct disk_sim *sim = disk_sim_new();
	struct disk *disk = disk_sim_disk(sim);
	struct body_record record;
	struct body_walk in;
	struct slice body;
	unsigned count = 0;
	uint64_t next = 0;
	int fd;

	MUST(disk->open(disk, "s", DISK_NEW, &fd) == ERR_NONE);
	MUST(disk->write(disk, fd, 0, &octets, 1) == ERR_NONE);
	MUST(body_walk_init(&in, disk, fd, SEGMENT, 0) == ERR_NONE);
	while (body_walk_next(&in, &record, &body) == ERR_NONE) {
		MUST(record.offset >= next);
		MUST(in.offset > record.offset);
		check(&record, body);
		next = in.offset;
		count++;
	}
	body_walk_fini(&in);
	disk->close(disk, fd);
	disk_sim_free(&sim);
	return count;
}

static void record_add(struct buf *segment, uint16_t len,
		       struct body_codec *codec)
{
	static const uint8_t octets[UINT16_MAX];
	struct slice body = slice_of(octets, len);
	struct body_record record = {
		.kind = len % 5 == 4 ? BODY_KIND_HOLD : BODY_KIND_BODY,
		.segment = SEGMENT,
		.offset = segment->len,
		.length = len,
		.hold = { 1, 2, len, 4 },
	};

	if (record.kind == BODY_KIND_HOLD)
		body = SLICE_NONE;
	sha256(slice_of(octets, len), &record.hash);
	if (len % 2 == 0 || len % 5 == 4) {
		while (segment->len % BODY_ALIGN != 0)
			pack_u8(segment, 0);
		record.offset = segment->len;
		body_record_encode(&record, body, segment);
		return;
	}
	record.hold = (struct body_hold){ 0 };
	body_packed_encode(&record, body_frame_encode(codec, body), segment);
}

static enum err data_read(void *arg, uint64_t offset, uint8_t *out, size_t len)
{
	const struct slice *data = arg;

	MUST(offset + len <= data->len);
	memcpy(out, data->data + offset, len);
	return ERR_NONE;
}

/* {length u32} and a frame, or the frames and table of a large body. */
static void decode(struct body_codec *codec, struct slice input)
{
	struct unpack in = unpack_of(input);
	uint32_t length = unpack_u32(&in) % (3 * BODY_CHUNK);
	struct slice data = in.rest;
	struct body_frames frames = { data.len, length, data_read, &data };

	for (uint64_t at = 0; at < length; at += BODY_CHUNK) {
		size_t len = body_frame_length(length, at);
		uint8_t *out = mem_alloc(len); /* exactly, for ASan */

		(void)!body_split_decode(codec, data, out, len);
		(void)!body_frames_read(&frames, codec, at, out);
		mem_free(out);
	}
}

/* The input's own frame comes back; a spoilt one stays inside the buffer. */
static void round_trip(struct body_codec *codec, struct slice input)
{
	struct slice raw = slice_first(input, BODY_CHUNK);
	uint8_t *out = mem_alloc(raw.len);
	struct buf frame = { 0 };

	buf_add_slice(&frame, body_split_encode(codec, raw));
	MUST(body_split_decode(codec, buf_slice(&frame), out, raw.len));
	MUST(slice_eq(slice_of(out, raw.len), raw));
	frame.data[raw.data[0] % frame.len] ^= raw.data[raw.len - 1];
	(void)!body_split_decode(codec, buf_slice(&frame), out, raw.len);
	buf_fini(&frame);
	mem_free(out);
}

static void spoil(struct buf *segment, struct unpack *in)
{
	while (in->rest.len > 0 && unpack_ok(in)) {
		uint32_t at = unpack_u32(in);
		uint8_t octet = unpack_u8(in);

		if (unpack_ok(in) && segment->len > 0)
			segment->data[at % segment->len] ^= octet;
	}
}

/* The file `round` is read as it was written, or not at all. */
static void try_round_file(struct slice input)
{
	struct unpack in = unpack_of(input);
	struct round_file file = round_file_decode(input);
	struct round_file again;
	struct buf bytes = { 0 };

	round_file_encode(&file, &bytes);
	MUST(file.round == 0 || slice_eq(buf_slice(&bytes), input));
	buf_clear(&bytes);
	file.round = unpack_u64(&in);
	file.moved_below = unpack_u64(&in);
	round_file_encode(&file, &bytes);
	MUST(round_file_decode(buf_slice(&bytes)).round == file.round);
	bytes.data[file.round % bytes.len] ^= unpack_u8(&in);
	again = round_file_decode(buf_slice(&bytes));
	MUST(again.round == 0 || memcmp(&again, &file, sizeof(file)) == 0);
	buf_fini(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct unpack in = unpack_of(slice_of(data, size));
	struct buf segment = { 0 };
	static struct body_codec *codec;
	unsigned records = 0;

	if (!codec)
		codec = body_codec_new();
	if (size > 1 && data[0] == DECODE_MARK) {
		decode(codec, slice_of(data + 1, size - 1));
		round_trip(codec, slice_of(data + 1, size - 1));
		/* Repeated, a short input can be a long run of base64. */
		for (unsigned i = 0; i < REPEATS && segment.len < BODY_CHUNK;
		     i++)
			buf_add(&segment, data + 1, size - 1);
		round_trip(codec, buf_slice(&segment));
		buf_fini(&segment);
		return 0;
	}
	try_round_file(slice_of(data, size));
	walk(slice_of(data, size));
	while (records < RECORDS_MAX) {
		uint16_t len = unpack_u16(&in);

		if (!unpack_ok(&in) || len == LIST_END)
			break;
		record_add(&segment, len, codec);
		records++;
	}
	MUST(walk(buf_slice(&segment)) == records);
	spoil(&segment, &in);
	MUST(walk(buf_slice(&segment)) <= records);
	buf_fini(&segment);
	return 0;
}
